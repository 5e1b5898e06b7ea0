/**
 * The procedures behind `RunnerStorage` and `MessageStorage`.
 *
 * @module
 */
import { Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { ReadOnly } from "../../../replicated/ReplicatedService.ts"
import { Embedded, Millis } from "../rows.ts"
import { Address, Entity, Envelope, Reply } from "./Mail.ts"
import { Holder } from "./State.ts"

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

export const Strings = Schema.Array(Schema.String)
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
      /** When the first of the other shards is free, unless its holder refreshes the lock. Older clients wait for that. */
      freeInMs: Schema.Finite,
    }),
  }),
  Rpc.make("Refresh", { payload: { ...locking, listedMs: Millis }, success: Strings }),
  Rpc.make("Release", { payload: { holder: Holder, shard: Schema.NullOr(Schema.String), call: Schema.Natural } }),
)

// Each of these has an older form too, in which JSON travels as a string.

export const saving = <Json extends Schema.Top>(json: Json) => ({
  payload: { ...Envelope.fields, json },
  error: RequestIdTaken,
  success: Schema.NullOr(Schema.Struct({ originalId: Schema.String, lastReply: Schema.NullOr(json) })),
})

export const replying = <Json extends Schema.Top>(json: Json) => ({
  payload: { process: Schema.String, replies: Schema.Array(Schema.Struct({ ...Reply.fields, json })) },
  error: Schema.Union([ShardLost, AlreadyAnswered]),
})

export const delivery = <Json extends Schema.Top>(json: Json) => ({ json, lastReply: Schema.NullOr(json) })

export const claiming = {
  process: Schema.String,
  shards: Strings,
  entities: Schema.NullOr(Strings),
  limit: Schema.Natural,
  /** By the runner's clock. */
  nowMs: Millis,
}

export const asked = {
  reopening: { requestId: Schema.String, expected: Schema.NullOr(Schema.String) },
  pending: { requestIds: Strings, nowMs: Millis },
  requests: { ...Entity.fields, tag: Schema.String },
  replies: { requestIds: Strings, which: Schema.Literals(["all", "open"]) },
}

/** A message with the latest reply to it. */
export const Delivery = Schema.Struct({ ...delivery(Embedded), order: Schema.Natural })
export type Delivery = typeof Delivery.Type

/** A read in pages. The first call has no `after`, and each further one passes `next`. */
const paged = <Fields extends Schema.Struct.Fields, Row extends Schema.Top, Cursor extends Schema.Top>(
  fields: Fields,
  row: Row,
  cursor: Cursor,
) => ({
  payload: Schema.Struct({ ...fields, after: Schema.NullOr(cursor) }),
  success: Schema.Struct({ rows: Schema.Array(row), next: Schema.NullOr(cursor) }),
})

export const OfMessages = RpcGroup.make(
  Rpc.make("Post", saving(Embedded)),
  Rpc.make("Answer", replying(Embedded)),
  Rpc.make("Rewind", { payload: asked.reopening, success: Schema.Struct({ hasMore: Schema.Boolean }) }),
  Rpc.make("Deliver", {
    payload: claiming,
    success: Schema.Struct({ rows: Schema.Array(Delivery), hasMore: Schema.Boolean }),
  }),
  Rpc.make("Unclaim", {
    payload: { shards: Strings, entities: Schema.Array(Address) },
    success: Schema.Struct({ hasMore: Schema.Boolean }),
  }),
  Rpc.make("UnclaimRequests", { payload: { requestIds: Strings } }),
  Rpc.make("RequestId", { payload: { primaryKey: Schema.String }, success: Schema.NullOr(Schema.String) })
    .annotate(ReadOnly, true),
  Rpc.make("ReadPending", paged(asked.pending, Delivery, Schema.Natural)).annotate(ReadOnly, true),
  Rpc.make("ReadRequests", paged(asked.requests, Embedded, Schema.String)).annotate(ReadOnly, true),
  Rpc.make("ReadReplies", paged(asked.replies, Embedded, Schema.Tuple([Schema.String, Schema.Natural])))
    .annotate(ReadOnly, true),
)
