/**
 * The error of a transaction that was rolled back, and is not tried again.
 *
 * @module
 */
import { Schema } from "effect"
import type { TaggedErrorClass } from "../../../internal/TaggedError.ts"

const TransactionAbortedBase: TaggedErrorClass<TransactionAborted, "TransactionAborted", {
  readonly reason: Schema.Literals<readonly ["TooLong", "GaveUp", "Incomplete"]>
  readonly problem: Schema.String
}> = Schema.TaggedError<TransactionAborted>()("TransactionAborted", {
  reason: Schema.Literals(["TooLong", "GaveUp", "Incomplete"]),
  problem: Schema.String,
})

/**
 * A transaction has had no effect, and never will.
 *
 * - "TooLong": its own code took longer than `timeout`.
 * - "GaveUp": no attempt got through within `retryFor`. You may run it again.
 * - "Incomplete": it went on after one of its calls was interrupted, a nested transaction had failed, or a client had
 *   closed.
 */
export class TransactionAborted extends TransactionAbortedBase {
  override get message(): string {
    return `the transaction was rolled back, because ${this.problem}`
  }
}
