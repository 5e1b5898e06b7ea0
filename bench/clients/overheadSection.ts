/**
 * The cost of a typed call without the work of a service.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as process from "node:process"
import { type Spawner, start } from "../../src/internal/Process.ts"
import { layer } from "../../src/replicated/client/mod.ts"
import { ReplicatedService } from "../../src/replicated/mod.ts"
import { load } from "../../src/testing/compare/cluster.ts"
import * as Latency from "../../src/testing/compare/report/Latency.ts"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { progress } from "../harness/Progress.ts"
import { usages } from "../live/Usage.ts"

const Put = Rpc.make("Put", { payload: { key: Schema.String, value: Schema.String } })

const Sink = ReplicatedService.make("Sink", {
  rpcs: RpcGroup.make(Put),
  state: Schema.Null,
  initial: null,
  handlers: {
    *Put() {
      return [null, undefined]
    },
  },
})

const concurrencies: ReadonlyArray<number> = [1, 64, 256]

const efforts = {
  full: { warmUpMs: 1000, roundMs: 1000, rounds: 7 },
  quick: { warmUpMs: 100, roundMs: 300, rounds: 1 },
} as const satisfies Record<Effort, unknown>

/** The cost of calls, with a number of them in flight. */
interface Overhead {
  readonly inFlight: number
  /** Calls per second in each round, in ascending order. */
  readonly rates: ReadonlyArray<number>
  /** Processor time per call. */
  readonly clientMicros: number
  readonly nodeMicros: number
  readonly latency: Latency.LatencySummary
}

const measure = Effect.fnUntraced(function* (inFlight: number, nodePid: number) {
  const { roundMs, rounds, warmUpMs } = efforts[yield* Effort]
  const { Put } = yield* Sink.client
  const payload = { key: "key-0001", value: "v".repeat(256) }
  const loadFor = (ms: number, latency: Latency.Latency) =>
    load({
      commit: () => Put(payload),
      clients: inFlight,
      latency,
      isOver: (_, elapsedNanos) => elapsedNanos >= BigInt(ms) * 1_000_000n,
    })
  const used = Effect.map(usages([process.pid, nodePid]), (all) => all.map(({ cpuSeconds }) => cpuSeconds * 1e6))

  yield* loadFor(warmUpMs, Latency.make())
  const latency = Latency.make()
  const [clientBefore = 0, nodeBefore = 0] = yield* used
  const measured: Array<number> = []
  for (let round = 0; round < rounds; round++) measured.push(yield* loadFor(roundMs, latency))
  const [clientAfter = 0, nodeAfter = 0] = yield* used
  const summary = latency.summary()
  const overhead: Overhead = {
    inFlight,
    rates: measured.sort((a, b) => a - b),
    clientMicros: (clientAfter - clientBefore) / summary.count,
    nodeMicros: (nodeAfter - nodeBefore) / summary.count,
    latency: summary,
  }
  return overhead
})

const rowOf = ({ clientMicros, inFlight, latency, nodeMicros, rates }: Overhead) => [
  inFlight,
  rates[rates.length >> 1] ?? null,
  rates.at(0) ?? null,
  rates.at(-1) ?? null,
  clientMicros,
  nodeMicros,
  latency.p50Micros,
  latency.p99Micros,
]

/** Measures calls to a node that answers at once, over a WebSocket on loopback. */
export const overheadSection: Effect.Effect<Section, unknown, Spawner> = Effect.gen(function* () {
  const node = yield* start({
    command: Deno.execPath(),
    args: ["run", "--quiet", "-A", "bench/clients/instantMain.ts"],
  })
  const url = yield* node.hear(Schema.String)
  const measured = yield* Effect.forEach(concurrencies, (inFlight) =>
    Effect.gen(function* () {
      yield* progress(`${inFlight} calls in flight`)
      return yield* Effect.provide(measure(inFlight, node.pid), layer({ urls: [url] }))
    }))
  return {
    title: "The overhead of a call",
    measured:
      "Real time of calls over a WebSocket on loopback, each with a 256-byte value. The node runs in its own process, and " +
      "answers at once. Rates are the median, minimum and maximum of the rounds. CPU is the time of the whole process over all " +
      "rounds, as the kernel counts it. At the client, it includes the fibers that make the load.",
    table: {
      columns: [
        { title: "in flight" },
        { title: "calls per second", digits: 0 },
        { title: "minimum", digits: 0 },
        { title: "maximum", digits: 0 },
        { title: "CPU per call, client", unit: "µs", digits: 1 },
        { title: "CPU per call, node", unit: "µs", digits: 1 },
        { title: "p50", unit: "µs", digits: 0 },
        { title: "p99", unit: "µs", digits: 0 },
      ],
      rows: measured.map(rowOf),
    },
    notes: [
      "All calls of one turn of the event loop share a frame. So each call costs less if more of them are in flight.",
    ],
  }
}).pipe(Effect.scoped)
