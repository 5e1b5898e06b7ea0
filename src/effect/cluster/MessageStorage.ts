/**
 * The `MessageStorage` of Effect Cluster on a Synod group.
 *
 * @module
 */
import { Context, Effect, Layer, Option } from "effect"
import { ClusterError, type Envelope, MessageStorage, type Reply, ShardId, Snowflake } from "effect/cluster"
import type { ReplicatedClient } from "../../replicated/mod.ts"
import { sweptRows } from "../../services/stores/rows.ts"
import { wholeMs } from "../../services/stores/time.ts"
import * as Mail from "../../services/stores/cluster/Mail.ts"
import type { Delivery } from "../../services/stores/cluster/procedures.ts"
import { Shards } from "../../services/stores/cluster/service.ts"
import { ThisProcess } from "./ThisProcess.ts"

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

type Part<Name extends keyof MessageStorage.Encoded> = Pick<MessageStorage.Encoded, Name>
type Group = Effect.Success<typeof Shards.client>

const saving = (group: Group, process: string): Part<"saveEnvelope" | "saveReply" | "withTransaction"> => {
  const saveExits = (replies: ReadonlyArray<Mail.Reply>) =>
    HeldExits.use((held) =>
      held === undefined ? group.SaveReplies({ process, replies }) : Effect.sync(() => void held.push(...replies))
    )
  return {
    saveEnvelope: Effect.fnUntraced(function* ({ deliverAt, envelope, primaryKey }) {
      const duplicate = yield* refail(group.Save({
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
    saveReply: (reply) => {
      const replies = [writeReply(reply)]
      return refail(reply._tag === "WithExit" ? saveExits(replies) : group.SaveReplies({ process, replies }))
    },
    withTransaction: Effect.fnUntraced(function* (effect) {
      const held: Array<Mail.Reply> = []
      const result = yield* Effect.provideService(effect, HeldExits, held)
      if (held.length > 0) yield* Effect.orDie(saveExits(held))
      return result
    }),
  }
}

const claiming = (group: Group, process: string): Part<"unprocessedMessages"> => {
  /** Whether the answer to a claim was lost. Its messages would stay claimed, though this runner never saw them. */
  let isInDoubt = false
  return {
    unprocessedMessages: Effect.fnUntraced(function* (shards, now, options) {
      if (isInDoubt) yield* refail(group.UnclaimShards({ shards }))
      isInDoubt = false
      const entities = options?.addresses?.map(placeOf).map(Mail.keyOfAddress) ?? null
      const limit = Math.floor(Math.min(options?.limit ?? Infinity, Number.MAX_SAFE_INTEGER))
      return yield* Effect.onError(
        readAll(group.Claim({ process, shards, entities, limit, nowMs: Math.floor(now) }), readDelivery),
        () => Effect.sync(() => isInDoubt = true),
      )
    }),
  }
}

const make = Effect.gen(function* () {
  const [group, process] = [yield* Shards.client, yield* ThisProcess]
  return yield* MessageStorage.makeEncoded({
    ...saving(group, process),
    ...claiming(group, process),
    unprocessedMessagesById: (ids, now) =>
      readAll(group.Pending({ requestIds: ids.map(String), nowMs: Math.floor(now) }), readDelivery),
    requestIdForPrimaryKey: (primaryKey) =>
      refail(
        Effect.map(group.RequestId({ primaryKey }), (id) => Option.map(Option.fromNullOr(id), Snowflake.Snowflake)),
      ),
    requestsForAddress: ({ address: { entityId, entityType }, tag }) =>
      readAll(group.Requests({ entityType, entityId, tag }), readRequest),
    repliesFor: (requestIds) => readAll(group.Replies({ requestIds, which: "open" }), readReply),
    repliesForUnfiltered: (requestIds) => readAll(group.Replies({ requestIds, which: "all" }), readReply),
    clearReplies: (id, options) =>
      refail(group.Reopen({ requestId: String(id), expected: options?.expectedReplyId?.toString() ?? null })),
    resetShards: (shards) => refail(group.UnclaimShards({ shards })),
    resetAddresses: (addresses) => refail(group.UnclaimEntities({ entities: addresses.map(placeOf) })),
    resetRequests: (ids) => refail(group.UnclaimRequests({ requestIds: ids.map(String) })),
    clearAddress: ({ entityId, entityType }) =>
      refail(Effect.repeat(group.SweepEntity({ entityType, entityId }), { while: (swept) => swept === sweptRows })),
    deleteProcessed: Effect.fnUntraced(function* ({ completedBefore, entityType, limit: most }) {
      for (let deleted = 0;; deleted += sweptRows) {
        const limit = Math.min(Math.floor(most) - deleted, sweptRows)
        const swept = yield* refail(group.SweepEnded({ entityType, beforeMs: wholeMs(completedBefore), limit }))
        if (swept < sweptRows) return deleted + swept
      }
    }),
  })
})

/**
 * Keeps the messages of entities and their replies in the group. With `RunnerStorage.layer`, a runner that has lost a shard
 * can neither read its messages nor save a reply.
 */
export const layer: Layer.Layer<MessageStorage.MessageStorage, never, ReplicatedClient> = Layer.provide(
  Layer.effect(MessageStorage.MessageStorage, make),
  [ThisProcess.layer, Snowflake.layerGenerator],
)
