/**
 * The error of a transaction that was rolled back, and is not tried again.
 *
 * @module
 */
import { Schema } from "effect"

/**
 * A transaction has had no effect, and never will.
 *
 * - "TooLong": its own code took longer than `timeout`.
 * - "GaveUp": no attempt got through within `retryFor`. You may run it again.
 * - "Incomplete": it went on after one of its calls was interrupted, a nested transaction had failed, or a client had
 *   closed.
 */
export class TransactionAborted extends Schema.TaggedError<TransactionAborted>()("TransactionAborted", {
  reason: Schema.Literals(["TooLong", "GaveUp", "Incomplete"]),
  problem: Schema.String,
}) {
  override get message(): string {
    return `the transaction was rolled back, because ${this.problem}`
  }
}
