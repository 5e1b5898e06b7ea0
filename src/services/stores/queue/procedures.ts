/**
 * The procedures behind `PersistedQueueStore`.
 *
 * @module
 */
import { Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { NonTransactional, ReadOnly } from "../../../replicated/machine/service/annotations.ts"
import { maxReasonLength } from "../../limits.ts"
import { Embedded, Millis } from "../rows.ts"
import { Job } from "./operators.ts"

/** A node is full, so the reason of a failure is not kept. `Settle` ends the attempt without one. */
export class NoRoom extends Schema.TaggedError<NoRoom>()("NoRoom", {}) {}

/** Whether a queue, or a deferred, is one that Effect's `DurableQueue` has made for workflows. */
export const isDurable = (name: string): boolean => name.startsWith("DurableQueue/")

/** Names a job in a log. */
export const nameOf = (queue: string, id: string): string =>
  `job ${JSON.stringify(id)} of queue ${JSON.stringify(queue)}`

const Failed = Schema.TaggedStruct("Failed", {})
const Retry = Schema.TaggedStruct("Retry", { delayMs: Millis })

/** What becomes of an element after a failed attempt. */
export const Failure = Schema.Union([Failed, Retry])
export type Failure = typeof Failure.Type

/** How an attempt ended. */
export const Outcome = Schema.Union([
  Schema.TaggedStruct("Completed", {}),
  Failed,
  Schema.TaggedStruct("Interrupted", {}),
  Retry,
])
export type Outcome = typeof Outcome.Type

const [queue, id, ticket] = [Schema.String, Schema.String, Schema.String]

const offering = <Json extends Schema.Top>(json: Json) => ({
  payload: { queue, id, isNamed: Schema.Boolean, json, delayMs: Millis, replacesEnded: Schema.Boolean },
})

const taking = <Json extends Schema.Top>(json: Json) => ({
  payload: { queue, maxAttempts: Schema.Number, leaseMs: Millis },
  success: Schema.NullOr(Schema.Struct({ ticket, id, json, attempts: Schema.Natural })),
})

export const Procedures = RpcGroup.make(
  // Returns true if it added nothing because a completed job has this id. Only an offer can be part of a transaction.
  Rpc.make("Add", { ...offering(Embedded), success: Schema.Boolean }).annotate(NonTransactional, false),
  Rpc.make("Claim", taking(Embedded)),
  Rpc.make("Renew", { payload: { tickets: Schema.Array(ticket), leaseMs: Millis } }),
  Rpc.make("Settle", { payload: { ticket, outcome: Outcome } }),
  Rpc.make("Fail", {
    payload: { ticket, outcome: Failure, reason: Schema.String.check(Schema.isMaxLength(maxReasonLength)) },
    error: NoRoom,
  }),
  Rpc.make("Sweep", {
    payload: { ended: Schema.Literals(["Completed", "Failed"]), ageMs: Millis },
    success: Schema.Natural,
  }),
  // Removes an element unless it is running, and says what it was.
  Rpc.make("Withdraw", { payload: { queue, id }, success: Schema.NullOr(Job) }),
  // The ids of the latest delayed, failed and ready elements. Unlike `List`, it does not depend on the time.
  Rpc.make("Backlog", { payload: { queue }, success: Schema.Array(id) }).annotate(ReadOnly, true),
  // The older forms of `Add` and `Claim`.
  Rpc.make("Offer", offering(Schema.String)),
  Rpc.make("Take", taking(Schema.String)),
)
