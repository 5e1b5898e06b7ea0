/**
 * The messages of entities, and their replies. The service keeps Effect's form of each as JSON text, beside the few facts
 * that it needs.
 *
 * @module
 */
import { Schema } from "effect"
import { unchecked } from "../../../model/storable/Storable.ts"
import * as Table from "../../../model/Table.ts"
import { keyOf, Millis } from "../rows.ts"

export const Entity = Schema.Struct({ entityType: Schema.String, entityId: Schema.String })

/** An entity in its shard. */
export const Address = Schema.Struct({ ...Entity.fields, shard: Schema.String })
export type Address = typeof Address.Type

export const keyOfAddress = ({ entityId, entityType, shard }: Address): string => keyOf(shard, entityType, entityId)

/** A request, or a message that steers one. A request keeps only its latest acknowledgement and its latest interrupt. */
export const Envelope = Schema.Struct({
  ...Address.fields,
  requestId: Schema.String,
  json: Schema.String,
  deliverAtMs: Millis,
  kind: Schema.Union([
    Schema.TaggedStruct("Request", { tag: Schema.String, primaryKey: Schema.NullOr(Schema.String) }),
    Schema.TaggedStruct("AckChunk", { replyId: Schema.String }),
    Schema.TaggedStruct("Interrupt", {}),
  ]),
})
export type Envelope = typeof Envelope.Type

const Message = Schema.Struct({
  ...Envelope.fields,
  /** Rises with each message. */
  order: Schema.Number,
  /** Until when the runner that read it last has it to itself; 0 if none has. */
  claimedUntilMs: Schema.Number,
  /** Whether the date `deliverAtMs` has come. */
  isDue: Schema.optionalKey(Schema.Boolean),
  /** When its request got its exit. */
  endedAtMs: Schema.NullOr(Schema.Number),
  /** For a request: the sequence number of its latest reply, and of the first that is not acknowledged. */
  lastReply: Schema.NullOr(Schema.Number),
  firstUnacknowledged: Schema.Number,
})
export type Message = typeof Message.Type

/** From when a runner may read a message; 0 if it need not wait. */
const readableAtMs = ({ claimedUntilMs, deliverAtMs, isDue }: Message): number =>
  Math.max(claimedUntilMs, isDue ? 0 : deliverAtMs)

/** Whether a runner has work to do for a message. A stream rests until its last chunk is acknowledged. */
export const isPending = ({ endedAtMs, firstUnacknowledged, lastReply }: Message): boolean =>
  endedAtMs === null && (lastReply === null || lastReply < firstUnacknowledged)

const isReady = (message: Message): boolean => isPending(message) && readableAtMs(message) === 0

const Messages = Table.schema(Message, {
  key: ({ kind, requestId }) => keyOf(requestId, kind._tag),
  indexes: {
    ready: (message) => isReady(message) ? [message.shard, message.order] : undefined,
    inbox: (message) => isReady(message) ? [keyOfAddress(message), message.order] : undefined,
    later: (message) => isPending(message) && readableAtMs(message) > 0 ? readableAtMs(message) : undefined,
    claimed: ({ claimedUntilMs, entityId, entityType, shard }) =>
      claimedUntilMs > 0 ? [shard, entityType, entityId] : undefined,
    entity: ({ entityId, entityType, kind }) =>
      kind._tag === "Request" ? keyOf(entityType, entityId, kind.tag) : undefined,
    primaryKey: ({ kind }) => kind._tag === "Request" ? kind.primaryKey : undefined,
    ended: ({ endedAtMs, entityType, kind }) =>
      kind._tag === "Request" && endedAtMs !== null ? [entityType, endedAtMs] : undefined,
  },
  protected: true,
}).annotate(unchecked)

/** The sequence number of an exit, which comes after all chunks. */
export const exitSequence = Number.MAX_SAFE_INTEGER

export const Reply = Schema.Struct({
  requestId: Schema.String,
  id: Schema.String,
  sequence: Schema.Natural,
  sentAtMs: Millis,
  json: Schema.String,
})
export type Reply = typeof Reply.Type

const Replies = Table.schema(Reply, { key: ({ requestId, sequence }) => [requestId, sequence], protected: true })
  .annotate(unchecked)

export const Mail = Schema.Struct({ messages: Messages, replies: Replies, saved: Schema.Natural })
export type Mail = typeof Mail.Type

export const noMail: Mail = { messages: Table.empty(Messages), replies: Table.empty(Replies), saved: 0 }
