/** Live queries, on three replicas in a simulated world. */
import { expect, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Queue, Schema, type Scope, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService, Table, Unavailable } from "../../../src/mod.ts"
import * as ReplicatedClient from "../../../src/connect/ReplicatedClient.ts"
import type { Transport } from "../../../src/replicated/client/Transport.ts"
import { simulate } from "../../support/simulate.ts"
import { Counter } from "./counter.ts"
import { withCluster } from "./fixture.ts"
import * as RealCluster from "./realCluster.ts"

class NoGuest extends Schema.TaggedError<NoGuest>()("NoGuest", {}) {}

const Guests = Table.schema(Schema.Struct({ name: Schema.String, until: Schema.Int }), {
  key: ({ name }) => name,
  due: ({ until }) => until,
})

let reads = 0

/** It publishes no changes, and its guests leave by themselves. */
const Hotel = ReplicatedService.make("Hotel", {
  rpcs: RpcGroup.make(
    Rpc.make("Enter", { payload: { name: Schema.String, stayMs: Schema.Int } }),
    Rpc.make("Count", { success: Schema.Int }).annotate(ReadOnly, true),
    Rpc.make("Meet", { payload: { name: Schema.String }, error: NoGuest }).annotate(ReadOnly, true),
  ),
  state: Guests,
  initial: Table.empty(Guests),
  handlers: {
    *Enter(guests, { name, stayMs }) {
      return [Table.set(guests, { name, until: (yield* Clock.currentTimeMillis) + stayMs }), undefined]
    },
    *Count(guests) {
      reads++
      return [guests, Table.size(guests)]
    },
    *Meet(guests, { name }) {
      return Table.has(guests, name) ? [guests, undefined] : yield* new NoGuest()
    },
  },
  *onDue(guests, { name }) {
    return [Table.remove(guests, name)]
  },
})

type Cluster = Effect.Success<typeof RealCluster.make>

const run = <A, E>(
  test: (cluster: Cluster) => Effect.Effect<A, E, ReplicatedClient.ReplicatedClient | Scope.Scope>,
  seed = 1,
) =>
  simulate(
    Effect.gen(function* () {
      const cluster = yield* RealCluster.withServices([Counter, Hotel])
      const client = yield* ReplicatedClient.make(cluster.transports)
      return yield* Effect.provideService(test(cluster), ReplicatedClient.ReplicatedClient, client)
    }),
    { seed },
  )

const enter = (name: string, stayMs = 3_600_000) => Effect.flatMap(Hotel.client, ({ Enter }) => Enter({ name, stayMs }))
const increment = Effect.flatMap(Counter.client, ({ Increment }) => Increment({ by: 1 }))

/** Reads a stream in the background, into the array that it returns. */
const collect = <A, E, R>(stream: Stream.Stream<A, E, R>) => {
  const seen: Array<A> = []
  return Effect.as(Effect.forkChild(Stream.runForEach(stream, (one) => Effect.sync(() => seen.push(one)))), seen)
}

/** Reads a stream through a client of its own, which tries these nodes in order. */
const through = <A, E>(
  transports: ReadonlyArray<Transport>,
  stream: Stream.Stream<A, E, ReplicatedClient.ReplicatedClient>,
) => Stream.provide(stream, ReplicatedClient.ReplicatedClient.layer(transports, { isFirstNearest: true }))

it.effect("it gives the present answer, and follows calls and due rows of a service that publishes no changes", () =>
  run(() =>
    Effect.gen(function* () {
      yield* enter("Ada")
      const seen = yield* collect(Hotel.live.Count())
      yield* Effect.sleep(100)
      yield* enter("Edsger", 1000)
      yield* Effect.sleep(100)
      expect(seen).toEqual([1, 2])
      yield* Effect.sleep(1000)
      expect(seen).toEqual([1, 2, 1])
    })
  ))

it.effect("it ends with the procedure's error once that is the answer", () =>
  run(() =>
    Effect.gen(function* () {
      yield* enter("Ada", 1000)
      expect(yield* Effect.flip(Stream.runDrain(Hotel.live.Meet({ name: "Ada" })))).toEqual(new NoGuest())
    })
  ))

it.effect("writes to another service cost it nothing, and neither does time once it has ended", () =>
  run(() =>
    Effect.gen(function* () {
      yield* increment
      const reader = yield* Effect.forkChild(Stream.runDrain(Hotel.live.Count()))
      const write = Effect.replicateEffect(Effect.replicateEffect(increment, 10, { concurrency: 10 }), 40)
      yield* Effect.sleep(50)
      reads = 0
      yield* write
      expect(reads).toBe(0)
      yield* Fiber.interrupt(reader)
      yield* Effect.sleep(10)
      reads = 0
      yield* Effect.andThen(write, Effect.sleep("5 seconds"))
      expect(reads).toBe(0)
    })
  ))

it.effect("a node forgets a query whose reader has left before the first answer", () =>
  run(() =>
    Effect.gen(function* () {
      yield* Stream.runHead(Hotel.live.Count())
      yield* Effect.timeoutOption(Stream.runDrain(Hotel.live.Count()), 1)
      yield* Effect.sleep(100)
      reads = 0
      yield* Effect.andThen(increment, Effect.sleep("5 seconds"))
      expect(reads).toBe(0)
    })
  ))

it.effect("a slow reader skips to the latest answer", () =>
  run(() =>
    Effect.gen(function* () {
      const next = yield* Stream.toPull(Counter.live.Get())
      expect(yield* next).toEqual([0])
      yield* Effect.replicateEffect(Effect.delay(increment, 100), 5)
      expect(yield* next).toEqual([5])
    })
  ))

it.effect.each([1, 2, 3])(
  "answers only rise, and reach the last, while one node after another crashes (seed %i)",
  (seed) =>
    run((cluster) =>
      Effect.gen(function* () {
        const seen = yield* collect(Counter.live.Get())
        let last = 0
        for (const node of cluster.names) {
          yield* cluster.crash(node)
          for (let count = 0; count < 10; count++) last = yield* Effect.delay(increment, 30)
          yield* cluster.restart(node)
        }
        yield* Effect.sleep("1 second")
        expect(seen.length).toBeGreaterThan(6)
        expect(seen).toEqual([...new Set(seen)].sort((a, b) => a - b))
        expect(seen.at(-1)).toBe(last)
      }), seed),
)

it.effect.each<{ name: string; counts: Stream.Stream<number, unknown, ReplicatedClient.ReplicatedClient> }>([
  { name: "a live query", counts: Counter.live.Get() },
  { name: "a watch", counts: Stream.map(Counter.watch({ from: 1 }), ({ index }) => index) },
])("$name leaves a node that is cut off from its cluster", ({ counts }) =>
  run((cluster) =>
    Effect.gen(function* () {
      yield* increment
      const leader = yield* cluster.leader
      const order = cluster.transports.toSorted((a, b) => Number(a.address === leader) - Number(b.address === leader))
      const seen = yield* collect(through(order, counts))
      yield* Effect.sleep(100)
      yield* Effect.forEach(cluster.names.filter((node) => node !== leader).slice(0, 1), cluster.isolate)
      yield* increment
      yield* Effect.sleep(1000)
      expect(seen).toEqual([1])
      yield* Effect.sleep("5 seconds")
      expect(seen).toEqual([1, 2])
    })
  ))

it.effect("it polls a node that does not know live queries, and fails when its client closes", () =>
  Effect.gen(function* () {
    const seen = yield* withCluster((cluster) =>
      Effect.gen(function* () {
        const seen = yield* Queue.unbounded<number | Unavailable>()
        const answers = Stream.catchTag(Counter.live.Get(), "Unavailable", Stream.succeed)
        const reader = yield* Effect.gen(function* () {
          const reader = yield* Effect.forkDetach(Stream.runForEach(answers, (answer) => Queue.offer(seen, answer)))
          yield* Effect.sleep("2 seconds")
          cluster.total = 7
          yield* Effect.sleep("2 seconds")
          return reader
        }).pipe(Effect.provide(ReplicatedClient.ReplicatedClient.layer(cluster.transports)))
        yield* Fiber.join(reader)
        return seen
      }), { nodes: ["a"] })
    expect(yield* Queue.clear(seen)).toEqual([
      0,
      7,
      new Unavailable({ problem: "the client is closed", isClosed: true }),
    ])
  }))
