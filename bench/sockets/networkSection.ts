/**
 * The cost of a datagram on the WebSocket network.
 *
 * @module
 */
import { Clock, Effect, References } from "effect"
import * as Address from "../../src/model/Address.ts"
import { NodeId } from "../../src/model/NodeId.ts"
import { connectedNetworks } from "../../src/testing/compare/cluster.ts"
import * as Latency from "../../src/testing/compare/report/Latency.ts"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { progress } from "../harness/Progress.ts"

const [a, b] = [NodeId.make("a"), NodeId.make("b")]

/** How many datagrams are sent in one turn of the event loop. */
const burstSizes: ReadonlyArray<number> = [1, 16, 256]

const efforts = {
  full: { warmUp: 500, rounds: 3_000 },
  quick: { warmUp: 50, rounds: 300 },
} as const satisfies Record<Effort, unknown>

/** Sends a burst of datagrams, waits for all answers, and repeats that. */
const measureBurst = Effect.fnUntraced(
  function* (size: number) {
    const { rounds, warmUp } = efforts[yield* Effort]
    const { monotonicTimeNanosUnsafe: now } = yield* Clock.Clock
    const [first, second] = yield* connectedNetworks([a, b])
    if (first === undefined || second === undefined) return yield* Effect.die("two nodes have two networks")
    const message = { _tag: "Put", value: "x".repeat(256) }
    let answers = 0
    let onAnswers = () => {}
    yield* second.attach(b, ({ from, message, to }) => second.send({ from: to, to: from, message }))
    yield* first.attach(a, () => {
      if (++answers % size === 0) onAnswers()
    })
    const latency = Latency.make()
    const startedAt = yield* Effect.callback<bigint>((resume) => {
      let round = 0
      let startedAt = now()
      const go = () => {
        const sentAt = now()
        onAnswers = () => {
          if (round++ > warmUp) latency.record(now() - sentAt)
          else startedAt = now()
          if (round === warmUp + rounds) resume(Effect.succeed(startedAt))
          else go()
        }
        for (let n = 0; n < size; n++) {
          first.send({ from: Address.make(a, "Client"), to: Address.make(b, "Server"), message })
        }
      }
      go()
    })
    const { count, p50Micros, p99Micros } = latency.summary()
    return [size, p50Micros, p99Micros, 2 * size * count / (Number(now() - startedAt) / 1e9)]
  },
  Effect.scoped,
)

/** Measures bursts of several sizes. */
export const networkSection: Effect.Effect<Section, unknown> = Effect.gen(function* () {
  yield* progress("the WebSocket network")
  return {
    title: "The WebSocket network",
    measured:
      "Real time between two nodes in one process, on loopback. A burst consists of datagrams of 256 bytes that are sent in " +
      "one turn of the event loop. The other node answers each of them. The latency is that of a whole burst with its answers. " +
      "The rate counts both directions.",
    table: {
      columns: [
        { title: "datagrams per burst" },
        { title: "p50", unit: "µs", digits: 0 },
        { title: "p99", unit: "µs", digits: 0 },
        { title: "datagrams per second", digits: 0 },
      ],
      rows: yield* Effect.forEach(burstSizes, measureBurst),
    },
  }
}).pipe(Effect.provideService(References.MinimumLogLevel, "Error"))
