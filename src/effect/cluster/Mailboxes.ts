/**
 * The messages in the group, without the limits of one call: long lists go in portions, and long answers come in pages.
 * While some node has an older version, each call falls back to its older form.
 *
 * @module
 */
import { Effect } from "effect"
import { maxRowsPerCall } from "../../services/limits.ts"
import type { Purged } from "../../services/stores/admin.ts"
import {
  type Address,
  type Entity,
  type Envelope,
  keyOfAddress,
  type Reply,
} from "../../services/stores/cluster/Mail.ts"
import type { Delivery } from "../../services/stores/cluster/procedures.ts"
import type { Shards } from "../../services/stores/cluster/service.ts"
import { orOlder } from "../calls.ts"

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

/** Reads all pages. */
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

const asPurged = (purged: number): Purged => ({ purged, hasMore: purged === maxRowsPerCall })
const whileMore = { while: ({ hasMore }: { readonly hasMore: boolean }) => hasMore }

export const writing = (group: ShardsClient, process: string) => ({
  post: (envelope: Envelope) => orOlder(group.Post(envelope), () => group.Save(envelope)),
  answer: (replies: ReadonlyArray<Reply>) =>
    orOlder(group.Answer({ process, replies }), () => group.SaveReplies({ process, replies })),
  reopen: (asked: Parameters<ShardsClient["Rewind"]>[0]) =>
    orOlder(Effect.asVoid(Effect.repeat(group.Rewind(asked), whileMore)), () => group.Reopen(asked)),
  purge: (entity: typeof Entity.Type) =>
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

export const reading = (group: ShardsClient) => ({
  pending: (ids: Iterable<string>, nowMs: number) =>
    forAll(ids, (requestIds) =>
      orOlder(
        allPages((after: number | null) => group.ReadPending({ requestIds, nowMs, after })),
        () => Effect.map(group.Pending({ requestIds, nowMs }), unnumbered),
      )).pipe(Effect.map((rows) => rows.sort(byOrder))),
  requests: (asked: typeof Entity.Type & { readonly tag: string }) =>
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
  readonly addresses: ReadonlyArray<Address> | undefined
  readonly limit: number
  readonly nowMs: number
}

export const claiming = (group: ShardsClient, process: string) => {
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
    for (const entities of addresses === undefined ? [null] : ofKeys(addresses.map(keyOfAddress))) {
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
    unclaimEntities: (addresses: ReadonlyArray<Address>) =>
      Effect.forEach(
        portionsOf(addresses, (address) => JSON.stringify(address).length),
        (entities) => unclaim({ shards: [], entities }, () => group.UnclaimEntities({ entities })),
        { discard: true },
      ).pipe(doubting(addresses.map(({ shard }) => shard))),
    unclaimRequests: (ids: Iterable<string>) =>
      Effect.forEach(ofKeys(ids), (requestIds) => group.UnclaimRequests({ requestIds }), { discard: true }),
  }
}
