/** `MessageStorage` with more messages, entities and replies than one call can carry. */
import { expect, it } from "@effect/vitest"
import { Clock, Effect, type Schema } from "effect"
import { MessageStorage } from "effect/cluster"
import * as Synod from "../../src/effect/mod.ts"
import { ReplicatedClient } from "../../src/replicated/mod.ts"
import { Shards } from "../../src/services/stores/cluster/service.ts"
import { Bench, exitOf } from "../replicated/Bench.ts"
import { alone } from "./alone.ts"
import { addressOf, chunkOf, exitOf as endOf, idOf, requestOf } from "./differential/mail/messages.ts"
import { inGroup, lacking, open } from "./group.ts"

const range = (length: number) => Array.from({ length }, (_, count) => count)
const address = addressOf("T", "1", 1)
const shards = [address.shardId]

/** A storage, the length of its longest answer, and the most ids that it has sent in a query. */
const watched = Effect.gen(function* () {
  const client = yield* ReplicatedClient
  const longest = { length: 0, ids: 0 }
  const note = <A, E>(answer: Effect.Effect<A, E>) =>
    Effect.tap(
      answer,
      (one) => Effect.sync(() => longest.length = Math.max(longest.length, JSON.stringify(one).length)),
    )
  const storage = yield* Effect.provideService(
    open(MessageStorage.MessageStorage, Synod.MessageStorage.layer),
    ReplicatedClient,
    {
      ...client,
      call: (asked) => note(client.call(asked)),
      query: (asked, ...more) => {
        longest.ids = Math.max(longest.ids, JSON.stringify(asked.payload).match(/"\d+"/g)?.length ?? 0)
        return note(client.query(asked, ...more))
      },
    },
  )
  return { longest, storage }
})

it.effect(
  "long messages and replies come in pages, and Effect gets all that it asks for",
  inGroup(function* () {
    const { longest, storage } = yield* watched
    const [text, ids] = ["x".repeat(400_000), range(7).map(idOf)]
    yield* Effect.forEach(range(7), (count) => storage.saveRequest(requestOf(count, address, { text })))
    const idsOf = (all: ReadonlyArray<{ readonly envelope: { readonly requestId: bigint } }>) =>
      all.map(({ envelope }) => envelope.requestId)
    expect(idsOf(yield* storage.unprocessedMessages(shards, { limit: 6 }))).toEqual(ids.slice(0, 6))
    expect(idsOf(yield* storage.unprocessedMessagesById(ids.toReversed()))).toEqual(ids)
    expect((yield* storage.requestsForAddress({ address, tag: "Do" })).length).toBe(7)
    yield* Effect.forEach(range(7), (count) => storage.saveReply(chunkOf(10 + count, idOf(count % 2), count, text)))
    expect((yield* storage.repliesForUnfiltered(ids)).map(({ id }) => id))
      .toEqual([10, 12, 14, 16, 11, 13, 15].map((count) => `${idOf(count)}`))
    expect(longest.length).toBeLessThan(1_300_000)
  }),
)

it.effect(
  "a runner may name more entities and requests than fit into one call",
  inGroup(function* () {
    const { longest, storage } = yield* watched
    const addresses = range(1200).map((count) => addressOf("T", `${count}`.padEnd(1000, "x"), 1))
    yield* Effect.forEach(
      addresses.filter((_, count) => count % 500 === 0).toReversed(),
      (address, count) => storage.saveRequest(requestOf(count, address)),
    )
    const read = Effect.map(
      storage.unprocessedMessages(shards, { addresses }),
      (all) => all.map(({ envelope }) => envelope.requestId),
    )
    const all = range(3).map(idOf)
    expect([yield* read, yield* read]).toEqual([all, []])
    expect(yield* Effect.andThen(storage.resetAddresses(addresses), read)).toEqual(all)
    yield* storage.saveReply(endOf(9, idOf(0)))
    expect(yield* storage.repliesForUnfiltered(range(2001).map(idOf).toReversed())).toHaveLength(1)
    expect(longest.ids).toBe(1000)
  }),
)

it.effect(
  "a message whose date has passed while all nodes were down comes at once",
  inGroup(function* (group) {
    const { storage } = yield* watched
    yield* storage.saveRequest(requestOf(1, address, { atMs: (yield* Clock.currentTimeMillis) + 60_000 }))
    expect(yield* storage.unprocessedMessages(shards)).toEqual([])
    yield* Effect.andThen(group.killAll, Effect.delay(group.restartAll, 60_000))
    // The first call may find that its session has expired.
    expect(yield* Effect.retry(storage.unprocessedMessages(shards), { times: 1 })).toHaveLength(1)
  }),
)

it.effect(
  "a full group can be emptied of messages that no runner will take",
  inGroup(
    function* () {
      const [{ List, Purge }, { storage }] = [yield* Shards.client, yield* watched]
      const save = (count: number, type: string, length: number) =>
        storage.saveRequest(requestOf(count, addressOf(type, "1", 1), { text: "x".repeat(length) }))
      yield* Effect.all([save(1, "G", 1), storage.saveReply(endOf(2, idOf(1))), save(3, "Gone", 200_000)])
      expect(yield* Effect.flip(Effect.delay(save(4, "G", 1), 3000))).toMatchObject({ cause: { _tag: "Unavailable" } })
      const [kept, gone] = [{ entityType: "G", open: 0, ended: 1 }, { entityType: "Gone", open: 1, ended: 0 }]
      expect([yield* List({}), yield* List({ after: "G" })]).toEqual([[kept, gone], [gone]])
      expect([yield* Purge({ entityType: "Gone" }), yield* List({})]).toEqual([{ purged: 1, hasMore: false }, [kept]])
      yield* Effect.delay(save(5, "G", 1), "30 seconds")
    },
    1,
    { mostBytes: 100_000 },
  ),
)

it.effect(
  "a full node stops handing out messages before it stops saving replies, and goes on after a purge",
  alone(function* () {
    const { storage } = yield* watched
    yield* Effect.forEach(range(30), (count) => storage.saveRequest(requestOf(count, address)))
    const reply = (count: number) => storage.saveReply(chunkOf(100 + count, idOf(count), 0, "x".repeat(1_000_000)))
    const works = (count: number) =>
      Effect.delay(Effect.forEach([storage.unprocessedMessages(shards), reply(count)], Effect.isSuccess), "21 seconds")
    expect(yield* Effect.andThen(reply(0), works(1))).toEqual([true, true])
    expect(yield* Effect.andThen(Effect.forEach([2, 3, 4, 5, 6], reply), works(7))).toEqual([false, true])
    yield* Effect.forEach(range(26).slice(8), reply)
    expect(yield* works(26)).toEqual([false, false])
    yield* storage.clearAddress(address)
    expect(yield* works(26)).toEqual([true, true])
  }, { mostBytes: 100_000 }),
)

/** The service alone, with as many requests in one shard. */
const withRequests = (count: number, deliverAtMs = 0) => {
  const bench = new Bench(Shards)
  const session = bench.open()
  let settled = 0
  const call = (procedure: string, payload: Schema.Json) => {
    const exit = exitOf(bench.call(session, `EffectShards.${procedure}`, payload, { settled: settled++ }))
    if (exit?._tag !== "Success") throw new Error(JSON.stringify(exit))
    return exit.value
  }
  const kind = { _tag: "Request", tag: "Do", primaryKey: null }
  for (const id of range(count)) {
    call("Post", { entityType: "T", entityId: "1", shard: "s", requestId: `${id}`, json: [id], deliverAtMs, kind })
  }
  const deliver = (nowMs: number) =>
    call("Deliver", { process: "p", shards: ["s"], entities: null, limit: 9999, nowMs })
  return { bench, call, deliver }
}
const page = (length: number, hasMore: boolean) => ({ rows: expect.objectContaining({ length }), hasMore })

it("messages become due, and are claimed and freed, in portions", () => {
  const { bench, call, deliver } = withRequests(2001, 5)
  bench.nowMs = 5
  expect([deliver(5), deliver(5), deliver(5)]).toEqual([page(1000, true), page(1000, true), page(1, false)])
  call("Acquire", { holder: { address: "a", process: "p" }, shards: ["s"], leaseMs: 1000, call: 1 })
  const unclaim = () => call("Unclaim", { shards: ["s"], entities: [] })
  expect([unclaim(), unclaim()]).toEqual([{ hasMore: true }, { hasMore: false }])
})

it("a message is due once the date and the runner's clock have reached it, and a claim ends by the date", () => {
  const { bench, deliver } = withRequests(1, 5000)
  const at = (dateMs: number, runnerMs: number) => (bench.dateOffsetMs = dateMs, deliver(runnerMs))
  const [none, one] = [page(0, false), page(1, false)]
  expect([at(4999, 9000), at(5000, 4999), at(5000, 5000)]).toEqual([none, none, one])
  expect([at(604_999, 900_000), at(605_000, 5000)]).toEqual([none, one])
})

it("the replies of a long stream are deleted in portions", () => {
  const { call } = withRequests(1)
  const replies = range(1500).map((sequence) => ({
    requestId: "0",
    id: `${sequence}`,
    sequence,
    sentAtMs: 0,
    json: [0],
  }))
  call("Answer", { process: "p", replies })
  const purge = () => call("Purge", { entityType: "T" })
  expect([purge(), purge()]).toEqual([{ purged: 0, hasMore: true }, { purged: 1, hasMore: false }])
})

it.effect(
  "a long stream is reset in portions, and only if its last reply is the expected one",
  alone(function* () {
    const [group, { storage }] = [yield* Shards.client, yield* watched]
    const requestId = `${idOf(0)}`
    const replies = range(2500).map((sequence) => ({ requestId, id: `${sequence}`, sequence, sentAtMs: 0, json: "{}" }))
    yield* Effect.andThen(storage.saveRequest(requestOf(0, address)), group.Answer({ process: "p", replies }))
    const left = Effect.map(group.Replies({ requestIds: [requestId], which: "all" }), ({ length }) => length)
    expect([yield* group.Rewind({ requestId, expected: "7" }), yield* left]).toEqual([{ hasMore: false }, 2500])
    expect([yield* group.Rewind({ requestId, expected: "2499" }), yield* left]).toEqual([{ hasMore: true }, 1501])
    yield* storage.clearReplies(idOf(0))
    expect([yield* left, (yield* storage.unprocessedMessages(shards)).length]).toEqual([0, 1])
  }),
)

it.effect(
  "a request is reset while some node has an older version",
  alone(function* () {
    const { storage } = yield* lacking("Rewind")(watched)
    yield* Effect.andThen(storage.saveRequest(requestOf(0, address)), storage.saveReply(endOf(1, idOf(0))))
    expect(yield* Effect.andThen(storage.clearReplies(idOf(0)), storage.unprocessedMessages(shards))).toHaveLength(1)
  }),
)
