/**
 * The surroundings of one run of a handler.
 *
 * @module
 */
import type { Context } from "effect"
import type { EntryContext } from "./EntryContext.ts"
import type { Limits } from "./Limits.ts"
import type { Dispatch } from "./Local.ts"
import type { Pending } from "./Pending.ts"

/** The calls that one handler makes. */
export interface Calls<Service> {
  readonly dispatch: Dispatch
  /** Shared with the handlers that have called this one. */
  readonly pending: Pending<Service>
  /** Undoes the calls that this handler has made. */
  readonly undo: () => void
}

/** What a handler runs with. */
export interface Frame<Service> {
  readonly context: EntryContext
  readonly limits: Limits
  /** `undefined` if the handler runs alone. */
  readonly calls: Calls<Service> | undefined
  /** The Effect services of the handler that has called this one, if any. */
  readonly inherits: Context.Context<never> | undefined
}
