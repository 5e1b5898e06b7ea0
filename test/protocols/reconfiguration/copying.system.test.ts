/** How much a copy of the state sends. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Recorder } from "../../../src/model/Trace.ts"
import { Link, MemoryNetwork } from "../../../src/network/mod.ts"
import { makeDisk } from "../../../src/storage/mod.ts"
import { delayMs, simulate } from "../../support/simulate.ts"
import { id } from "../log/machines.ts"
import { parts, slowDown, writeAndCompact } from "../log/steadily.ts"
import { cluster, contact, type Node, protocols } from "./cluster.ts"

const pieces = 40
const options = { pace: { keep: 0, maxParts: 1, maxTransfer: 1 } }
const range = Array.from({ length: pieces }, (_, index) => index)

/** Counts how often the parts and commands of `fill` are sent to a node, in whatever message. */
const counter = (node: string) => {
  const sent = { count: 0, by: "" }
  const record = Effect.provideService(Recorder, (event) => {
    if (event._tag !== "Sent" || event.to.node !== node || event.from.node === node) return
    const count = JSON.stringify(event.message).split("piece of state").length - 1
    sent.count += count
    if (count > 0) sent.by = event.from.node
  })
  return { sent, record }
}

/** Decides a snapshot of 40 parts, which differs from node to node, and then 40 slots. */
const fill = Effect.fnUntraced(function* (nodes: readonly [Node, ...ReadonlyArray<Node>]) {
  for (const { log } of nodes) {
    yield* log.propose("x")
    const end = yield* log.readIndex
    yield* Effect.delay(log.compact({ end, parts: range.map((index) => `piece of state ${index}`) }), 200)
  }
  for (const index of range) yield* nodes[0].log.propose(`piece of state ${index}`)
})

/** Starts a, b, c and any further founders. */
const founded = Effect.fnUntraced(function* (founders: string, protocol?: string) {
  const start = cluster(founders, protocol)
  const found = (name: string) => start(name, makeDisk(), options)
  const three = [yield* found("a"), yield* found("b"), yield* found("c")] as const
  return { start, nodes: [...three, ...yield* Effect.forEach(founders.slice(3), found)] as const }
})

const slowTo = (node: string, ms: number) =>
  Effect.flatMap(
    MemoryNetwork,
    ({ setLinks }) => setLinks((_, to) => ({ ...Link.perfect, delay: Link.constant(to === node ? ms : delayMs) })),
  )

const awaitSlots = (node: Node, source: Node) =>
  Effect.gen(function* () {
    const end = yield* source.log.readIndex
    const poll = Effect.delay(node.log.status, 500)
    yield* Effect.timeout(Effect.repeat(poll, { until: ({ decided }) => decided >= end }), "10 minutes")
  })

it.effect.each([[delayMs, 0], [700, 8], [2500, 8]] as const)(
  "a learner whose answers take %i ms gets the state once, and at most %i pieces again",
  ([ms, again]) => {
    const { record, sent } = counter("d")
    return simulate(record(Effect.gen(function* () {
      const { start, nodes } = yield* founded("abc")
      yield* fill(nodes)
      yield* slowTo("d", ms)
      const d = yield* start("d", makeDisk(), options)
      yield* nodes[0].views.advance({ _tag: "Add", ...contact("d") })
      yield* awaitSlots(d, nodes[0])
      expect(sent.count).toBeGreaterThanOrEqual(2 * pieces)
      expect(sent.count).toBeLessThanOrEqual(2 * pieces + again)
    })))
  },
)

it.effect("a learner keeps the parts that it has if its source is held up for a moment", () => {
  const { record, sent } = counter("d")
  return simulate(record(Effect.gen(function* () {
    const { start, nodes } = yield* founded("abc")
    yield* fill(nodes)
    const d = yield* start("d", makeDisk(), options)
    yield* Effect.forkChild(nodes[0].views.advance({ _tag: "Add", ...contact("d") }))
    yield* Effect.repeat(Effect.sleep(1), { until: () => sent.count >= pieces / 2 })
    const { cut, heal } = yield* MemoryNetwork
    yield* Effect.andThen(cut(id(sent.by), id("d")), Effect.delay(heal, 1200))
    yield* awaitSlots(d, nodes[0])
    expect(sent.count).toBeLessThanOrEqual(2 * pieces + 3)
  })))
})

it.effect.each(protocols.flatMap(({ name }) => [[name, "its"], [name, "an empty"]] as const))(
  "a member of %s that has missed a view gets the state once on %s disk, although clients read",
  ([protocol, disk]) => {
    const { record, sent } = counter("c")
    return simulate(record(Effect.gen(function* () {
      const { start, nodes: [a, b, c, ...more] } = yield* founded("abcd", protocol)
      yield* Effect.andThen(a.log.readIndex, c.crash)
      yield* Effect.sleep("3 seconds")
      yield* fill([a, b, ...more])
      yield* a.change({ _tag: "Remove", node: id("d") })
      sent.count = 0
      yield* Effect.forkChild(Effect.forever(a.log.readIndex))
      const back = yield* disk === "its"
        ? start("c", c.disk, options)
        : start("c", makeDisk(), { ...options, rejoin: true })
      yield* Effect.andThen(awaitSlots(back, a), Effect.sleep("2 seconds"))
      expect((yield* back.log.status).votes).toBe(true)
      expect(sent.count).toBeGreaterThanOrEqual(2 * pieces)
      expect(sent.count).toBeLessThanOrEqual(2 * pieces * 1.1)
    })))
  },
)

it.effect.each(protocols.map(({ name }) => name))(
  "a learner of %s on a slow link gets one snapshot and becomes a member, under steady writes and snapshots",
  (protocol) => {
    const { record, sent } = counter("d")
    return simulate(record(Effect.gen(function* () {
      const start = cluster("abc", protocol)
      const found = (name: string) => start(name, makeDisk(), { pace: { keep: 0, maxParts: 1 } })
      const [a, b, c] = [yield* found("a"), yield* found("b"), yield* found("c")]
      yield* Effect.andThen(a.log.readIndex, writeAndCompact([a.log, b.log, c.log]))
      yield* slowDown("d", 200)
      const d = yield* found("d")
      yield* Effect.forkChild(Effect.retry(a.change({ _tag: "Add", ...contact("d") }), { times: 100 }))
      const poll = <A, E>(read: Effect.Effect<A, E>, until: (value: A) => boolean) =>
        Effect.timeout(Effect.repeat(Effect.delay(read, 50), { until }), "15 seconds")
      yield* poll(d.log.status, ({ decided }) => decided > 0)
      expect(sent.count).toBe(parts)
      yield* poll(d.members, (members) => members === "abcd")
    })))
  },
)
