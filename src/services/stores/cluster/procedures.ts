/**
 * The procedures behind `RunnerStorage` and `MessageStorage`.
 *
 * @module
 */
import { Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly } from "../../../replicated/mod.ts"
import { Millis } from "../time.ts"
import { Holder } from "./locks.ts"
import { Entity, Envelope, Reply } from "./Mail.ts"

/** A runner tried to reply for a shard that another runner has taken over. */
export class ShardLost extends Schema.TaggedError<ShardLost>()("ShardLost", { shard: Schema.String }) {
  override get message(): string {
    return `the reply was not saved: another runner has taken over shard ${this.shard}, and will answer the request`
  }
}

/** Two processes made the same id for different requests. */
export class RequestIdTaken
  extends Schema.TaggedError<RequestIdTaken>()("RequestIdTaken", { requestId: Schema.String }) {
  override get message(): string {
    return `the request was not saved: another request has its id ${this.requestId}; send it again`
  }
}

/** A request has another exit already. */
export class AlreadyAnswered
  extends Schema.TaggedError<AlreadyAnswered>()("AlreadyAnswered", { requestId: Schema.String }) {
  override get message(): string {
    return `the reply was not saved: request ${this.requestId} has ended already; read its reply from the storage`
  }
}

const Strings = Schema.Array(Schema.String)
const address = Schema.String
const locking = { holder: Holder, shards: Strings, leaseMs: Millis }

export const OfRunners = RpcGroup.make(
  Rpc.make("Register", {
    payload: { address, json: Schema.String, isHealthy: Schema.Boolean, listedMs: Millis },
    success: Schema.Natural,
  }),
  Rpc.make("Unregister", { payload: { address } }),
  Rpc.make("SetHealth", { payload: { address, isHealthy: Schema.Boolean } }),
  Rpc.make("Runners", { success: Schema.Array(Schema.Tuple([Schema.String, Schema.Boolean])) })
    .annotate(ReadOnly, true),
  Rpc.make("Acquire", {
    payload: { ...locking, call: Schema.Natural },
    success: Schema.Struct({
      granted: Schema.Array(Schema.Struct({ shard: Schema.String, fencingToken: Schema.Natural })),
      /** When the first of the other shards is free, unless its holder refreshes the lock. */
      freeInMs: Schema.Finite,
    }),
  }),
  Rpc.make("Refresh", { payload: { ...locking, listedMs: Millis }, success: Strings }),
  Rpc.make("Release", { payload: { holder: Holder, shard: Schema.NullOr(Schema.String), call: Schema.Natural } }),
)

/** A message with the latest reply to it. */
export const Delivery = Schema.Struct({ json: Schema.String, lastReply: Schema.NullOr(Schema.String) })
export type Delivery = typeof Delivery.Type

export const OfMessages = RpcGroup.make(
  Rpc.make("Save", {
    payload: Envelope,
    error: RequestIdTaken,
    success: Schema.NullOr(Schema.Struct({ originalId: Schema.String, lastReply: Schema.NullOr(Schema.String) })),
  }),
  Rpc.make("SaveReplies", {
    payload: { process: Schema.String, replies: Schema.Array(Reply) },
    error: Schema.Union([ShardLost, AlreadyAnswered]),
  }),
  Rpc.make("Reopen", { payload: { requestId: Schema.String, expected: Schema.NullOr(Schema.String) } }),
  Rpc.make("Claim", {
    payload: {
      process: Schema.String,
      shards: Strings,
      entities: Schema.NullOr(Strings),
      limit: Schema.Natural,
      /** By the runner's clock, like the times of delivery. */
      nowMs: Millis,
    },
    success: Schema.Array(Delivery),
  }),
  Rpc.make("UnclaimShards", { payload: { shards: Strings } }),
  Rpc.make("UnclaimEntities", {
    payload: { entities: Schema.Array(Schema.Struct({ ...Entity.fields, shard: Schema.String })) },
  }),
  Rpc.make("UnclaimRequests", { payload: { requestIds: Strings } }),
  Rpc.make("SweepEntity", { payload: Entity, success: Schema.Natural }),
  Rpc.make("SweepEnded", {
    payload: { entityType: Schema.String, beforeMs: Millis, limit: Schema.Natural },
    success: Schema.Natural,
  }),
  Rpc.make("Pending", { payload: { requestIds: Strings, nowMs: Millis }, success: Schema.Array(Delivery) })
    .annotate(ReadOnly, true),
  Rpc.make("RequestId", { payload: { primaryKey: Schema.String }, success: Schema.NullOr(Schema.String) })
    .annotate(ReadOnly, true),
  Rpc.make("Requests", { payload: { ...Entity.fields, tag: Schema.String }, success: Strings })
    .annotate(ReadOnly, true),
  Rpc.make("Replies", { payload: { requestIds: Strings, which: Schema.Literals(["all", "open"]) }, success: Strings })
    .annotate(ReadOnly, true),
)
