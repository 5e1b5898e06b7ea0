/**
 * Latency and deliveries per second in one group.
 *
 * @module
 */
import { Array as Arr, Deferred, Effect, Fiber, Schema, Stream } from "effect"
import type { Spawner } from "../../src/internal/Process.ts"
import { ProcessGroup } from "../../src/mod.ts"
import * as Latency from "../../src/testing/compare/report/Latency.ts"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { numbered } from "../harness/numbered.ts"
import { progress } from "../harness/Progress.ts"
import type { Cluster } from "./Cluster.ts"

const efforts = {
  full: { warmUpMs: 2000, loadMs: 5000 },
  quick: { warmUpMs: 500, loadMs: 1000 },
} as const satisfies Record<Effort, unknown>

const sizes = [3, 30, 300]
const inFlight = 256
const text = "m".repeat(100)
const Message = Schema.Struct({ number: Schema.Int, text: Schema.String })

/** Returns for each member a function that sends a message, and waits until all members have read it. */
const gather = Effect.fnUntraced(function* (cluster: Cluster, size: number) {
  const group = ProcessGroup.make(`of ${size}`, { message: Message })
  const members = yield* Effect.forEach(
    yield* cluster.processes(size),
    (own) => Effect.provideContext(group.join(), own),
  )
  const unread = new Map<number, { left: number; readonly done: Deferred.Deferred<void> }>()
  const read = (event: ProcessGroup.Event<typeof Message.Type>) => {
    const message = event._tag === "Delivery" ? unread.get(event.message.number) : undefined
    return message !== undefined && --message.left === 0 ? Deferred.succeed(message.done, undefined) : Effect.void
  }
  const readers = yield* Effect.forEach(members, ({ events }) => Effect.forkScoped(Stream.runForEach(events, read)))
  let numbers = 0
  const senders = members.map(({ send }) =>
    Effect.gen(function* () {
      const [number, done] = [numbers++, yield* Deferred.make<void>()]
      unread.set(number, { left: size, done })
      yield* Effect.andThen(send({ number, text: numbered(text, number) }), Deferred.await(done))
      unread.delete(number)
    })
  )
  return { senders, failed: Effect.andThen(Fiber.joinAll(readers), Effect.never) }
})

/** Each sender sends one message after another for a time. Returns the latencies and the messages per second. */
const load = Effect.fnUntraced(function* <E>(senders: ReadonlyArray<Effect.Effect<void, E>>, ms: number) {
  const [latency, startMs] = [Latency.make(), performance.now()]
  const keepSending = Effect.fnUntraced(function* (send: Effect.Effect<void, E>) {
    for (let sentMs = performance.now(); sentMs < startMs + ms; sentMs = performance.now()) {
      yield* send
      latency.record((performance.now() - sentMs) * 1e6)
    }
  })
  yield* Effect.forEach(senders, keepSending, { concurrency: "unbounded", discard: true })
  const summary = latency.summary()
  return { ...summary, perSecond: summary.count / (performance.now() - startMs) * 1000 }
})

const rowsOf = Effect.fnUntraced(function* (cluster: Cluster, size: number) {
  const { loadMs, warmUpMs } = efforts[yield* Effort]
  yield* progress(`${size} members`)
  const { failed, senders } = yield* gather(cluster, size)
  const [one, several] = [senders.slice(0, 1), senders.slice(0, 30)]
  const loads = [
    ["one member, 1 at a time", one],
    [`one member, ${inFlight} at a time`, Arr.replicate(one, inFlight).flat()],
    [`${several.length} members, 1 at a time each`, several],
  ] as const
  const measured = Effect.forEach(loads, ([name, senders]) =>
    Effect.map(
      Effect.andThen(load(senders, warmUpMs), cluster.metered(load(senders, loadMs))),
      ([{ count, p50Micros, p99Micros, perSecond }, { members, nodes }]) => [
        ...[size, name, p50Micros / 1e3, p99Micros / 1e3, perSecond, perSecond * size],
        ...[nodes, members].map((seconds) => seconds * 1e6 / (count * size)),
      ],
    ))
  return yield* Effect.raceFirst(measured, failed)
}, Effect.scoped)

export const multicastSection = (cluster: Cluster): Effect.Effect<Section, unknown, Spawner> =>
  Effect.map(Effect.forEach(sizes, (size) => rowsOf(cluster, size)), (rows) => ({
    title: "Multicast in one group",
    measured:
      "Real time from the start of a send until the last member has read the message, which has 100 characters. The cluster " +
      "has three processes of `synod serve`. Each member has its own sockets, lease and watch, but all run in one process.",
    table: {
      columns: [
        { title: "members" },
        { title: "senders" },
        { title: "p50", unit: "ms", digits: 1 },
        { title: "p99", unit: "ms", digits: 1 },
        { title: "messages per second", digits: 0 },
        { title: "deliveries per second", digits: 0 },
        { title: "CPU per delivery, nodes", unit: "µs", digits: 1 },
        { title: "CPU per delivery, members", unit: "µs", digits: 1 },
      ],
      rows: rows.flat(),
    },
    notes: [
      "All members share one thread, which limits the larger groups. On machines of their own, they would work in parallel.",
    ],
  }))
