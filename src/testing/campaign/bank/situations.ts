/**
 * The situations that days of transactions should reach.
 *
 * @module
 */
import type { Situations } from "../Situations.ts"
import type { Stage } from "../Subject.ts"

/** Those besides the situations of logs and clients. */
export const bankSituations = [
  "a commit over two clusters",
  "a commit within one cluster",
  "a commit at a later attempt",
  "a commit that a cluster learned by asking the home",
  "an audit of all accounts",
  "a withdrawal that was refused",
  "a transaction wounded at its home",
  "a transaction wounded through another cluster",
  "a call of a transaction that waited for a lock",
  "a plain call that waited for a lock",
  "a plain read that waited for a lock",
  "a transaction that expired at its home",
  "an orphan that its home disowned",
  "a rollback that reached the home before any call",
  "a call that came after the end of its transaction",
  "an unknown outcome that was a commit",
  "an unknown outcome that was no commit",
  "a client that died in a transaction",
  "a client that stalled until its transaction timed out",
  "a snapshot with open transactions",
  "a replica that took open transactions from a snapshot",
  "a change of members or protocol while a transaction was open",
] as const

/** A stage that takes those situations. */
export interface BankStage extends Pick<Stage, "violated"> {
  readonly situations: Situations<typeof bankSituations[number]>
}
