/** What the live queries of one client show together. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Stream } from "effect"
import { Live, ReplicatedClient } from "@synod/synod"
import { liveQueries } from "../../../src/replicated/client/live/sources.ts"
import type { Transport } from "../../../src/replicated/client/Transport.ts"
import type { Request, Response } from "../../../src/replicated/wire/messages.ts"
import { simulate } from "../../support/simulate.ts"
import * as RealCluster from "../client/realCluster.ts"
import { Board, collect, listOf, Mirror, probe, set } from "./Board.ts"

const start = Effect.gen(function* () {
  const cluster = yield* RealCluster.withServices([Board, Mirror], 4)
  const connect = (transports = cluster.transports) =>
    Effect.map(
      Layer.build(ReplicatedClient.layer(transports, { isFirstNearest: true })),
      (context) => <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.provideContext(effect, context),
    )
  const asWriter = yield* connect()
  yield* asWriter(set(1))
  const leader = yield* cluster.leader
  const followersFirst = cluster.transports.toSorted((a, b) =>
    Number(a.address === leader) - Number(b.address === leader)
  )
  const [near, far, last] = followersFirst.flatMap(({ address }) => cluster.names.filter((node) => node === address))
  return { ...cluster, connect, asWriter, followersFirst, near: near!, far: far!, leader: last! }
})

/** Changes or drops the requests on a transport. */
const changing = (change: (request: Request) => Request | undefined) => (transport: Transport): Transport => ({
  ...transport,
  connect: (listener) =>
    transport.connect({
      ...listener,
      opened: (node, send) =>
        listener.opened(node, (request) => {
          const changed = change(request)
          if (changed !== undefined) send(changed)
        }),
    }),
})

/** Passes each response on a transport to a function, with another that delivers it. */
const hearing = (hear: (response: Response, deliver: () => void) => void) => (transport: Transport): Transport => ({
  ...transport,
  connect: (listener) =>
    transport.connect({ ...listener, responded: (response) => hear(response, () => listener.responded(response)) }),
})

/** A node treats such a query as one of an older client, and responds as an older node does. */
const withoutPush = changing((request) => request._tag === "Query" ? { ...request, isPushed: undefined } : request)

const list = (n: number) => Board.live.Ask({ kind: "list", n })

it.effect.each([1, 2, 3])("a card that moves is in exactly one list, while nodes crash (seed %i)", (seed) =>
  simulate(
    Effect.gen(function* () {
      const { asWriter, connect, crash, names, restart } = yield* start
      const asReader = yield* connect()
      const seen = yield* asReader(collect(Live.all({ a: list(0), b: list(1), c: list(2) })))
      const apart = yield* asReader(Effect.forEach([0, 1, 2], (n) => collect(list(n))))
      const sampled = new Set<string>()
      const sample = Effect.sync(() => sampled.add(apart.flatMap((one) => one.at(-1)).join()))
      yield* Effect.sleep(100)
      // Answers arrive at whole milliseconds.
      yield* Effect.forkScoped(Effect.delay(Effect.forever(Effect.delay(sample, 1)), 0.5))
      let moves = 0
      for (const node of names) {
        const move = Effect.suspend(() => asWriter(set(1, listOf(++moves))))
        yield* Effect.all([Effect.replicateEffect(move, 20), Effect.delay(crash(node), 30)], { concurrency: 2 })
        yield* Effect.andThen(restart(node), Effect.sleep(300))
      }
      expect(seen.length).toBeGreaterThan(20)
      expect(new Set(seen.map((lists) => Object.values(lists).flat().join()))).toEqual(new Set(["1"]))
      expect(sampled).toEqual(new Set(["1"]))
      expect(seen.at(-1)).toMatchObject({ [listOf(moves)]: [1] })
    }),
    { seed },
  ))

it.effect.each([{ node: "pushes", via: (one: Transport) => one }, { node: "does not push", via: withoutPush }])(
  "a client can wait until its queries at a follower that $node show a write",
  ({ via }) =>
    simulate(Effect.gen(function* () {
      const { asWriter, connect, followersFirst } = yield* start
      const asReader = yield* connect(followersFirst.map(via))
      const [sizes, titles] = yield* asReader(
        Effect.forEach(["size", "title"] as const, (kind) => collect(Board.live.Ask({ kind, n: 0 }))),
      )
      yield* Effect.sleep(100)
      for (let id = 2; id < 8; id++) {
        yield* asWriter(set(id))
        expect(sizes.at(-1)).toBe(id - 1)
        yield* asReader(Live.caughtUp)
        expect(sizes.at(-1)).toBe(id)
      }
      expect(titles).toEqual([""])
    })),
)

it.effect("a node runs nothing for a client that does not read, and gives it the latest answer later", () =>
  simulate(Effect.gen(function* () {
    const { asWriter, connect, transports } = yield* start
    const held: Array<() => void> = []
    let isReading = true
    const slow = hearing((_, deliver) => isReading ? deliver() : held.push(deliver))
    const seen = yield* (yield* connect(transports.map(slow)))(collect(Board.live.Ask({ kind: "size", n: 0 })))
    yield* Effect.sleep(100)
    ;[isReading, probe.runs] = [false, 0]
    for (let id = 2; id <= 30; id++) yield* Effect.delay(asWriter(set(id)), 20)
    expect([probe.runs, held.length]).toEqual([3, 3])
    isReading = true
    for (const deliver of held) deliver()
    yield* Effect.sleep(100)
    expect([seen.filter((size) => Number(size) > 4), probe.runs]).toEqual([[30], 4])
  })))

it.effect("a client that does not read delays no other reader of the same query", () =>
  simulate(Effect.gen(function* () {
    const { asWriter, connect, followersFirst } = yield* start
    let isReading = true
    const deaf = followersFirst.map(hearing((_, deliver) => isReading && deliver()))
    const sizes = Board.live.Ask({ kind: "size", n: 0 })
    yield* (yield* connect(deaf))(collect(sizes))
    const seen = yield* (yield* connect(followersFirst))(collect(sizes))
    yield* Effect.sleep(100)
    isReading = false
    for (let id = 2; id <= 9; id++) yield* Effect.andThen(asWriter(set(id)), Effect.sleep(30))
    expect(seen).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9])
  })))

it.effect("a node sends nothing for a rerun that gives the same answer", () =>
  simulate(Effect.gen(function* () {
    const { asWriter, connect, transports } = yield* start
    const heard: Array<Response> = []
    const noting = hearing((response, deliver) => heard.push(response) && deliver())
    yield* (yield* connect(transports.map(noting)))(collect(list(0)))
    yield* Effect.sleep(100)
    ;[heard.length, probe.runs] = [0, 0]
    yield* Effect.andThen(asWriter(set(1, "a", 0, "other text")), Effect.sleep(100))
    expect([probe.runs, heard]).toEqual([1, []])
  })))

it.effect("a write is neither lost nor shown twice, whenever it falls around a query's first answer", () =>
  simulate(Effect.gen(function* () {
    const { asWriter, connect, followersFirst } = yield* start
    const asReader = yield* connect(followersFirst)
    yield* asReader(collect(list(1)))
    const histories = new Set<string>()
    for (let n = 2; n < 40; n++) {
      const open = Effect.delay(asReader(collect(Board.live.Ask({ kind: "has", n }))), n)
      const [seen] = yield* Effect.all([open, Effect.delay(asWriter(set(n)), 20)], { concurrency: 2 })
      yield* Effect.sleep(100)
      histories.add(seen.join())
    }
    expect(histories).toEqual(new Set(["false,true", "true"]))
  })))

it.effect("a query that moves to a node which is behind does not go back", () =>
  simulate(Effect.gen(function* () {
    const { asWriter, connect, crash, far, followersFirst, heal, isolate, leader, near } = yield* start
    const asReader = yield* connect(followersFirst.filter(({ address }) => address !== far).toReversed())
    const seen = yield* asReader(collect(list(0)))
    yield* Effect.delay(isolate(near), 100)
    yield* Effect.andThen(asWriter(set(2)), Effect.delay(crash(leader), 100))
    yield* Effect.delay(heal, "3 seconds")
    yield* Effect.andThen(asWriter(set(3)), asReader(Live.caughtUp))
    expect(seen).toEqual([[1], [1, 2], [1, 2, 3]])
  })))

it.effect("a query stays at a follower that catches up by a snapshot, and shows what that has changed", () =>
  simulate(Effect.gen(function* () {
    const { asWriter, connect, followersFirst, heal, isolate, near } = yield* start
    let asked = 0
    const counting = changing((request) => (asked += Number("isLive" in request), request))
    const seen = yield* (yield* connect(followersFirst.map(counting)))(collect(list(0)))
    yield* Effect.delay(isolate(near), 100)
    yield* asWriter(set(2))
    for (let rank = 0; rank < 30; rank++) yield* asWriter(set(9, "b", rank, `${rank}`.repeat(5000)))
    yield* Effect.andThen(heal, Effect.sleep(500))
    expect([seen, asked]).toEqual([[[1], [1, 2]], 1])
  })))

it.effect("queries follow one that depends on the time to the leader, and stay of one moment", () =>
  simulate(Effect.gen(function* () {
    const { asWriter, connect, followersFirst } = yield* start
    const asReader = yield* connect(followersFirst)
    const early = yield* asReader(collect(list(0)))
    yield* Effect.sleep(100)
    const seen = yield* asReader(collect(Live.all({ b: list(1), time: Board.live.Ask({ kind: "time", n: 0 }) })))
    yield* Effect.sleep(100)
    yield* Effect.andThen(asWriter(set(1, "b")), Effect.sleep(3))
    expect([early, seen.map(({ b }) => b)]).toEqual([[[1], []], [[], [1]]])
  })))

it.effect("a thousand queries of one client all come back after their node has crashed", () =>
  simulate(Effect.gen(function* () {
    const { asWriter, connect, crash, followersFirst, near } = yield* start
    const asReader = yield* connect(followersFirst)
    const ids = Array.from({ length: 1000 }, (_, at) => at + 2)
    const pages = yield* asReader(Effect.forEach(ids, (n) => collect(Board.live.Ask({ kind: "has", n }))))
    yield* Effect.sleep(200)
    probe.runs = 0
    yield* crash(near)
    yield* asWriter(set(500))
    yield* asReader(Live.caughtUp)
    expect(pages.flatMap((seen, at) => seen.join() === "false" ? [] : [[ids[at], seen]])).toEqual([[500, [
      false,
      true,
    ]]])
    expect(probe.runs).toBeLessThanOrEqual(1001)
  })))

it.effect("a client says that its queries are stalled while the nodes have no majority, and not for a new leader", () =>
  simulate(Effect.gen(function* () {
    const { asWriter, connect, crash, far, followersFirst, leader, restart } = yield* start
    const asReader = yield* connect(followersFirst)
    const { stall } = yield* asReader(liveQueries)
    const [seen, told] = [yield* asReader(collect(list(0))), yield* collect(stall)]
    yield* Effect.andThen(Effect.delay(crash(leader), 100), Effect.sleep("10 seconds"))
    expect(told).toEqual([undefined])
    yield* Effect.andThen(crash(far), Effect.sleep("6 seconds"))
    expect(told.at(-1)).toEqual(expect.any(String))
    yield* Effect.sleep("20 seconds")
    expect(told.slice(1)).not.toContain(undefined)
    yield* restart(far)
    yield* Effect.andThen(asWriter(set(2)), asReader(Live.caughtUp))
    expect([seen, told.at(-1)]).toEqual([[[1], [1, 2]], undefined])
  })))

it("Live.all refuses a stream that is not a live query", () => {
  expect(() => Live.all({ sizes: Stream.take(list(0), 1) })).toThrow(/"sizes".*not a live query/)
})
