/**
 * The `MessageStorage` of Effect Cluster on a Synod group.
 *
 * @module
 */
import { Context, Data, Effect, Layer, Option } from "effect"
import { ClusterError, type Envelope, MessageStorage, Reply, ShardId, Snowflake } from "effect/cluster"
import type { ReplicatedClient } from "../../replicated/mod.ts"
import * as Mail from "../../services/stores/cluster/Mail.ts"
import type { Delivery } from "../../services/stores/cluster/procedures.ts"
import { Shards } from "../../services/stores/cluster/service.ts"
import { wholeMs } from "../../services/stores/rows.ts"
import { ThisProcess } from "./FencingTokens.ts"
import * as Mailboxes from "./Mailboxes.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Tells a caller that the group has refused its reply, because the reply is too large.

/** The group will never take these replies. `problem` names the limit. */
class RepliesRefused extends Data.TaggedError("RepliesRefused")<{
  readonly replies: ReadonlyArray<{ readonly id: string; readonly requestId: string }>
  readonly problem: string
}> {
  override get message(): string {
    return `the Synod group cannot save the reply: ${this.problem}`
  }
}

type Storage = MessageStorage.MessageStorage["Service"]

/** Ends a request with a defect if its reply is refused, as Effect does with a reply that it cannot encode. */
const withRefusals = (storage: Storage): Storage => {
  const saveDefects = ({ message, replies }: RepliesRefused) =>
    Effect.forEach(replies, ({ id, requestId }) =>
      storage.saveReply(Reply.ReplyWithContext.fromDefect({
        id: Snowflake.Snowflake(id),
        requestId: Snowflake.Snowflake(requestId),
        defect: new RangeError(message),
      })), { discard: true }).pipe(Effect.andThen(Effect.logWarning(message)))
  return {
    ...storage,
    saveReply: (reply) =>
      Effect.catchTag(storage.saveReply(reply), "PersistenceError", (error) => {
        if (!(error.cause instanceof RepliesRefused)) return Effect.fail(error)
        // A stream would wait for ever for the acknowledgement of its chunk, and block its entity.
        return Effect.andThen(saveDefects(error.cause), reply.reply._tag === "Chunk" ? Effect.interrupt : Effect.void)
      }),
    // The transaction still fails. Effect then finds the exit in the storage, and does not repeat the request.
    withTransaction: (effect) =>
      Effect.tapDefect(
        storage.withTransaction(effect),
        (defect) => defect instanceof RepliesRefused ? Effect.orDie(saveDefects(defect)) : Effect.void,
      ),
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The storage.

const { refail } = ClusterError.PersistenceError

const placeOf = ({ entityId, entityType, shardId }: Envelope.Encoded["address"]) => ({
  entityType,
  entityId,
  shard: ShardId.toString(shardId),
})

const kindOf = (envelope: Envelope.Encoded, primaryKey: string | null): Mail.Envelope["kind"] => {
  switch (envelope._tag) {
    case "Request":
      return { _tag: "Request", tag: envelope.tag, primaryKey }
    case "AckChunk":
      return { _tag: "AckChunk", replyId: envelope.replyId }
    case "Interrupt":
      return { _tag: "Interrupt" }
  }
}

const writeReply = (reply: Reply.Encoded): Mail.Reply => ({
  id: reply.id,
  requestId: reply.requestId,
  sequence: reply._tag === "Chunk" ? reply.sequence : Mail.exitSequence,
  sentAtMs: wholeMs(Snowflake.timestamp(Snowflake.Snowflake(reply.id))),
  json: JSON.stringify(reply),
})

// Effect checks what these functions read by its own Schemas.
const readReply = (json: string): Reply.Encoded => JSON.parse(json)
const readRequest = (json: string): Envelope.PartialRequestEncoded => JSON.parse(json)
const readEnvelope = (json: string): Envelope.Encoded => JSON.parse(json)

const readLastReply = (json: string | null) => Option.map(Option.fromNullOr(json), readReply)
const readDelivery = ({ json, lastReply }: Delivery) => ({
  envelope: readEnvelope(json),
  lastSentReply: readLastReply(lastReply),
})

const readAll = <A, B, E>(call: Effect.Effect<ReadonlyArray<A>, E>, read: (one: A) => B) =>
  refail(Effect.map(call, (all) => all.map(read)))

/** The exits that wait for the end of the current transaction, if there is one. */
const HeldExits = Context.Reference<Array<Mail.Reply> | undefined>("@synod/synod/effect/HeldExits", {
  defaultValue: () => undefined,
})

/** Effect allows any number as a limit. */
const wholeLimit = (limit = Infinity): number => Math.floor(Math.min(limit, Number.MAX_SAFE_INTEGER))

type Part<Name extends keyof MessageStorage.Encoded> = Pick<MessageStorage.Encoded, Name>

const saving = (
  { answer, post }: ReturnType<typeof Mailboxes.writing>,
): Part<"saveEnvelope" | "saveReply" | "withTransaction"> => {
  const save = (replies: ReadonlyArray<Mail.Reply>) =>
    Effect.catchTag(answer(replies), "Rejected", ({ problem }) => new RepliesRefused({ replies, problem }))
  const saveExits = (replies: ReadonlyArray<Mail.Reply>) =>
    HeldExits.use((held) => held === undefined ? save(replies) : Effect.sync(() => void held.push(...replies)))
  return {
    saveEnvelope: Effect.fnUntraced(function* ({ deliverAt, envelope, primaryKey }) {
      const duplicate = yield* refail(post({
        ...placeOf(envelope.address),
        requestId: envelope.requestId,
        kind: kindOf(envelope, primaryKey),
        deliverAtMs: wholeMs(deliverAt ?? 0),
        json: JSON.stringify(envelope),
      }))
      if (duplicate === null) return MessageStorage.SaveResultEncoded.Success()
      return MessageStorage.SaveResultEncoded.Duplicate({
        originalId: Snowflake.Snowflake(duplicate.originalId),
        lastReceivedReply: readLastReply(duplicate.lastReply),
      })
    }),
    saveReply: (reply) => refail((reply._tag === "WithExit" ? saveExits : save)([writeReply(reply)])),
    withTransaction: Effect.fnUntraced(function* (effect) {
      const held: Array<Mail.Reply> = []
      const result = yield* Effect.provideService(effect, HeldExits, held)
      if (held.length > 0) yield* Effect.orDie(saveExits(held))
      return result
    }),
  }
}

const make = Effect.gen(function* () {
  const [group, process] = [yield* Shards.client, yield* ThisProcess]
  const [writing, reading] = [Mailboxes.writing(group, process), Mailboxes.reading(group)]
  const claiming = Mailboxes.claiming(group, process)
  const storage = yield* MessageStorage.makeEncoded({
    ...saving(writing),
    unprocessedMessages: (shards, now, options) => {
      const [addresses, limit] = [options?.addresses?.map(placeOf), wholeLimit(options?.limit)]
      return readAll(claiming.claim({ shards, addresses, limit, nowMs: Math.floor(now) }), readDelivery)
    },
    unprocessedMessagesById: (ids, now) => readAll(reading.pending(ids.map(String), Math.floor(now)), readDelivery),
    requestIdForPrimaryKey: (primaryKey) =>
      refail(
        Effect.map(group.RequestId({ primaryKey }), (id) => Option.map(Option.fromNullOr(id), Snowflake.Snowflake)),
      ),
    requestsForAddress: ({ address: { entityId, entityType }, tag }) =>
      readAll(reading.requests({ entityType, entityId, tag }), readRequest),
    repliesFor: (ids) => readAll(reading.replies(ids, "open"), readReply),
    repliesForUnfiltered: (ids) => readAll(reading.replies(ids, "all"), readReply),
    clearReplies: (id, options) =>
      refail(writing.reopen({ requestId: String(id), expected: options?.expectedReplyId?.toString() ?? null })),
    resetShards: (shards) => refail(claiming.unclaimShards(shards)),
    resetAddresses: (addresses) => refail(claiming.unclaimEntities(addresses.map(placeOf))),
    resetRequests: (ids) => refail(claiming.unclaimRequests(ids.map(String))),
    clearAddress: ({ entityId, entityType }) => refail(writing.purge({ entityType, entityId })),
    deleteProcessed: ({ completedBefore, entityType, limit }) =>
      refail(writing.purgeEnded(entityType, wholeMs(completedBefore), wholeLimit(limit))),
  })
  return withRefusals(storage)
})

/**
 * Keeps the messages of entities and their replies in the group. With `RunnerStorage.layer`, a runner that has lost a shard
 * can neither read its messages nor save a reply.
 */
export const layer: Layer.Layer<MessageStorage.MessageStorage, never, ReplicatedClient> = Layer.provide(
  Layer.effect(MessageStorage.MessageStorage, make),
  [ThisProcess.layer, Snowflake.layerGenerator],
)
