/**
 * The `MessageStorage` of Effect Cluster on a Synod group.
 *
 * @module
 */
import { Context, Data, Effect, Layer, Option } from "effect"
import { ClusterError, type Envelope, MessageStorage, Reply, ShardId, Snowflake } from "effect/cluster"
import type { ReplicatedClient } from "../../replicated/mod.ts"
import { maxRowsPerCall } from "../../services/limits.ts"
import * as Mail from "../../services/stores/cluster/Mail.ts"
import type { Delivery } from "../../services/stores/cluster/procedures.ts"
import { Shards } from "../../services/stores/cluster/service.ts"
import { wholeMs } from "../../services/stores/rows.ts"
import { asPurged, orOlder, whileMore } from "../calls.ts"
import { ThisProcess } from "./FencingTokens.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The messages in the group, without the limits of one call: long lists go in portions, and long answers come in pages.
// While some node has an older version, each call falls back to its older form.

type ShardsClient = Effect.Success<typeof Shards.client>

/** The length of a portion, in UTF-16 units. It fits into the shortest frame that a node may allow. */
const portionLength = 2 ** 16

/** Cuts a list into portions for one call each. */
const portionsOf = <A>(items: Iterable<A>, lengthOf: (item: A) => number): ReadonlyArray<ReadonlyArray<A>> => {
  const portions: Array<Array<A>> = []
  let [portion, length]: [Array<A>, number] = [[], Infinity]
  for (const item of items) {
    if (length >= portionLength || portion.length === maxRowsPerCall) {
      portions.push(portion = [])
      length = 0
    }
    portion.push(item)
    length += lengthOf(item)
  }
  return portions
}

const ofKeys = (keys: Iterable<string>) => portionsOf(new Set(keys), ({ length }) => length)

const allPages = Effect.fnUntraced(function* <Row, Cursor, E>(
  read: (after: Cursor | null) => Effect.Effect<{ readonly rows: ReadonlyArray<Row>; readonly next: Cursor | null }, E>,
) {
  const pages = [yield* read(null)]
  for (const { next } of pages) if (next !== null) pages.push(yield* read(next))
  return pages.flatMap(({ rows }) => rows)
})

/** Reads with each portion of some ids. */
const forAll = <Row, E>(
  ids: Iterable<string>,
  read: (ids: ReadonlyArray<string>) => Effect.Effect<ReadonlyArray<Row>, E>,
) => Effect.map(Effect.forEach(ofKeys(ids), read), (answers) => answers.flat())

/** Older nodes do not tell the order. Theirs holds, because sorting is stable. */
const unnumbered = (rows: ReadonlyArray<Omit<Delivery, "order">>) => rows.map((row) => ({ ...row, order: 0 }))
const byOrder = (a: Delivery, b: Delivery): number => a.order - b.order

const writerOf = (group: ShardsClient, process: string) => ({
  post: (envelope: Mail.Envelope) => orOlder(group.Post(envelope), () => group.Save(envelope)),
  answer: (replies: ReadonlyArray<Mail.Reply>) =>
    orOlder(group.Answer({ process, replies }), () => group.SaveReplies({ process, replies })),
  reopen: (asked: Parameters<ShardsClient["Rewind"]>[0]) =>
    orOlder(Effect.asVoid(Effect.repeat(group.Rewind(asked), whileMore)), () => group.Reopen(asked)),
  purge: (entity: typeof Mail.Entity.Type) =>
    Effect.repeat(orOlder(group.Purge(entity), () => Effect.map(group.SweepEntity(entity), asPurged)), whileMore),
  purgeEnded: Effect.fnUntraced(function* (entityType: string, beforeMs: number, maxRequests: number) {
    let [all, hasMore] = [0, true]
    while (hasMore && all < maxRequests) {
      const asked = { entityType, beforeMs, limit: maxRequests - all }
      const portion = yield* orOlder(group.PurgeEnded(asked), () => Effect.map(group.SweepEnded(asked), asPurged))
      all += portion.purged
      hasMore = portion.hasMore
    }
    return all
  }),
})

const readerOf = (group: ShardsClient) => ({
  pending: (ids: Iterable<string>, nowMs: number) =>
    forAll(ids, (requestIds) =>
      orOlder(
        allPages((after: number | null) => group.ReadPending({ requestIds, nowMs, after })),
        () => Effect.map(group.Pending({ requestIds, nowMs }), unnumbered),
      )).pipe(Effect.map((rows) => rows.sort(byOrder))),
  requests: (asked: typeof Mail.Entity.Type & { readonly tag: string }) =>
    orOlder(allPages((after: string | null) => group.ReadRequests({ ...asked, after })), () => group.Requests(asked)),
  replies: (ids: Iterable<string>, which: "all" | "open") =>
    forAll(ids, (requestIds) =>
      orOlder(
        allPages((after: readonly [string, number] | null) => group.ReadReplies({ requestIds, which, after })),
        () => group.Replies({ requestIds, which }),
      )),
})

/** The messages that a runner asks for. Without `addresses`, it wants those of all entities in its shards. */
interface Wanted {
  readonly shards: ReadonlyArray<string>
  readonly addresses: ReadonlyArray<Mail.Address> | undefined
  readonly limit: number
  readonly nowMs: number
}

const claimerOf = (group: ShardsClient, process: string) => {
  /** The shards in which a call has not ended well. They may have claimed messages that this runner has never seen. */
  const inDoubt = new Set<string>()
  const doubting = (shards: ReadonlyArray<string>) =>
    Effect.onError(() => Effect.sync(() => shards.forEach((shard) => inDoubt.add(shard))))

  const unclaim = <E>(asked: Parameters<ShardsClient["Unclaim"]>[0], older: () => Effect.Effect<void, E>) =>
    orOlder(Effect.asVoid(Effect.repeat(group.Unclaim(asked), whileMore)), older)
  const unclaimShards = (shards: ReadonlyArray<string>) =>
    doubting(shards)(unclaim({ shards, entities: [] }, () => group.UnclaimShards({ shards })))

  const deliver = (asked: Parameters<ShardsClient["Deliver"]>[0]) =>
    orOlder(
      group.Deliver(asked),
      () => Effect.map(group.Claim(asked), (rows) => ({ rows: unnumbered(rows), hasMore: rows.length > 0 })),
    )

  /** Effect takes a short read for the end of the backlog, so this goes on until it has reached the limit. */
  const claim = Effect.fnUntraced(function* ({ addresses, limit, nowMs, shards }: Wanted) {
    const doubted = shards.filter((shard) => inDoubt.delete(shard))
    if (doubted.length > 0) yield* unclaimShards(doubted)
    const claimed: Array<Delivery> = []
    for (const entities of addresses === undefined ? [null] : ofKeys(addresses.map(Mail.keyOfAddress))) {
      for (let hasMore = true; hasMore && claimed.length < limit;) {
        const page = yield* deliver({ process, shards, entities, limit: limit - claimed.length, nowMs })
        claimed.push(...page.rows)
        hasMore = page.hasMore
      }
    }
    return claimed.sort(byOrder)
  }, (claimed, { shards }) => doubting(shards)(claimed))

  return {
    claim,
    unclaimShards,
    unclaimEntities: (addresses: ReadonlyArray<Mail.Address>) =>
      Effect.forEach(
        portionsOf(addresses, (address) => JSON.stringify(address).length),
        (entities) => unclaim({ shards: [], entities }, () => group.UnclaimEntities({ entities })),
        { discard: true },
      ).pipe(doubting(addresses.map(({ shard }) => shard))),
    unclaimRequests: (ids: Iterable<string>) =>
      Effect.forEach(ofKeys(ids), (requestIds) => group.UnclaimRequests({ requestIds }), { discard: true }),
  }
}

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
  { answer, post }: ReturnType<typeof writerOf>,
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
  const [writer, reader] = [writerOf(group, process), readerOf(group)]
  const claimer = claimerOf(group, process)
  const storage = yield* MessageStorage.makeEncoded({
    ...saving(writer),
    unprocessedMessages: (shards, now, options) => {
      const [addresses, limit] = [options?.addresses?.map(placeOf), wholeLimit(options?.limit)]
      return readAll(claimer.claim({ shards, addresses, limit, nowMs: Math.floor(now) }), readDelivery)
    },
    unprocessedMessagesById: (ids, now) => readAll(reader.pending(ids.map(String), Math.floor(now)), readDelivery),
    requestIdForPrimaryKey: (primaryKey) =>
      refail(
        Effect.map(group.RequestId({ primaryKey }), (id) => Option.map(Option.fromNullOr(id), Snowflake.Snowflake)),
      ),
    requestsForAddress: ({ address: { entityId, entityType }, tag }) =>
      readAll(reader.requests({ entityType, entityId, tag }), readRequest),
    repliesFor: (ids) => readAll(reader.replies(ids, "open"), readReply),
    repliesForUnfiltered: (ids) => readAll(reader.replies(ids, "all"), readReply),
    clearReplies: (id, options) =>
      refail(writer.reopen({ requestId: String(id), expected: options?.expectedReplyId?.toString() ?? null })),
    resetShards: (shards) => refail(claimer.unclaimShards(shards)),
    resetAddresses: (addresses) => refail(claimer.unclaimEntities(addresses.map(placeOf))),
    resetRequests: (ids) => refail(claimer.unclaimRequests(ids.map(String))),
    clearAddress: ({ entityId, entityType }) => refail(writer.purge({ entityType, entityId })),
    deleteProcessed: ({ completedBefore, entityType, limit }) =>
      refail(writer.purgeEnded(entityType, wholeMs(completedBefore), wholeLimit(limit))),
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
