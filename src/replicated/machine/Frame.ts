/**
 * The surroundings of one run of a handler.
 *
 * @module
 */
import type { Context } from "effect"
import type { EntryContext } from "./EntryContext.ts"
import type { Limits } from "./Limits.ts"
import type { Dispatch } from "./Local.ts"
import type { Pending, Step } from "./Pending.ts"
import type { Call } from "./Service.ts"

/** The calls that one handler makes. */
export interface Calls<Service> {
  readonly dispatch: Dispatch
  /** Shared with the handlers that have called this one. */
  readonly pending: Pending<Service>
  /** Undoes the calls that this handler has made. */
  readonly undo: () => void
}

/** Stands between handlers and the states of their services, while there are locks. */
export interface Isolation<Service> {
  /** The state for the first handler of a service. */
  readonly stateOf: (service: Service) => unknown
  readonly callOf: (service: Service, call: Call) => Call
  /** Takes what the handlers have done. Throws if that cannot be stored. Returns false if it is already clear that they must run again later. */
  readonly commit: (steps: ReadonlyArray<Step<Service>>) => boolean
}

/** What a handler runs with. */
export interface Frame<Service> {
  readonly context: EntryContext
  readonly limits: Limits
  /** `undefined` if the handler runs alone. */
  readonly calls: Calls<Service> | undefined
  /** The Effect services of the handler that has called this one, if any. */
  readonly inherits: Context.Context<never> | undefined
  readonly isolation: Isolation<Service> | undefined
  /** The defect with which the handler dies at once, because an earlier run did not end. */
  readonly overrun?: Error
}
