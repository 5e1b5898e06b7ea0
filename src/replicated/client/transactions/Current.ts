/**
 * The transaction that a fiber runs in.
 *
 * @module
 */
import { Context, type Effect } from "effect"
import type { Exit } from "../../wire/messages.ts"
import type { Procedure } from "../calls.ts"
import type { ReplicatedClientService } from "../ReplicatedClientService.ts"

/** A transaction, as typed clients and nested transactions see it. */
export interface Enclosing {
  /** Calls any procedure. If that fails, the whole attempt is interrupted, so the caller never sees the error. */
  readonly call: (client: ReplicatedClientService, procedure: Procedure) => Effect.Effect<Exit>
  /** Keeps the transaction from committing, for this reason. */
  readonly spoil: (problem: string) => void
}

/** Default: none. */
export const Current: Context.Reference<Enclosing | undefined> = Context.Reference<Enclosing | undefined>(
  "@synod/synod/replicated/Transaction",
  { defaultValue: () => undefined },
)
