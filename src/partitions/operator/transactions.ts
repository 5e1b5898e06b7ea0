/**
 * Clears the way for a backup or a split, which must wait for all open transactions.
 *
 * @module
 */
import { Effect } from "effect"
import type { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import * as Transaction from "../../replicated/client/transactions/Transaction.ts"

const graceMs = 500

const abortIfSlow = ({ ageMs, home, name, state }: Transaction.Listed) =>
  state === "open" && home === null && ageMs > graceMs
    // It may have ended meanwhile.
    ? Effect.catchTag(Transaction.end(name, "aborted"), "Rejected", () => Effect.void)
    : Effect.void

/** Aborts the slow transactions that this partition decides, so that their clients try again. Returns all that it has found. */
export const abortSlowTransactions: Effect.Effect<ReadonlyArray<Transaction.Listed>, Error, ReplicatedClient> = Effect
  .tap(Transaction.list, Effect.forEach(abortIfSlow, { concurrency: "unbounded" }))
