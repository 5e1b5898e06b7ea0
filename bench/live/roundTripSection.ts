/**
 * How many round trips a commit takes when the nodes are far apart.
 *
 * @module
 */
import { Effect, type FileSystem, type PlatformError } from "effect"
import type { ProcessFailed, Spawner } from "../../src/internal/Process.ts"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { progress } from "../harness/Progress.ts"
import { protocols, type Titled } from "../protocols.ts"
import { startBare } from "./BareCluster.ts"
import { mixes, timed } from "./Load.ts"
import { order } from "./LoadedCluster.ts"

/** The delay that is added to each round trip, in milliseconds. */
const roundTripsMs = [0, 1, 10, 50]

const efforts = {
  full: { warmUpMs: 3_000, durationMs: 5_000 },
  quick: { warmUpMs: 500, durationMs: 1_000 },
} as const satisfies Record<Effort, unknown>

const measure = Effect.fnUntraced(
  function* ({ name }: Titled, roundTripMs: number) {
    yield* progress(`${name}, ${roundTripMs} ms added per round trip`)
    const { loader } = yield* startBare({ protocol: name, delayMs: roundTripMs / 2 })
    const { durationMs, warmUpMs } = efforts[yield* Effort]
    // Many clients warm up the code. A single one would not run it often enough to have it compiled.
    yield* order(loader, timed(mixes.puts, 64, warmUpMs))
    return { protocol: name, roundTripMs, latency: (yield* order(loader, timed(mixes.puts, 1, durationMs))).latency }
  },
  Effect.scoped,
)

/** Measures a single proposer of each protocol. */
export const roundTripSection: Effect.Effect<
  Section,
  ProcessFailed | PlatformError.PlatformError,
  Spawner | FileSystem.FileSystem
> = Effect.gen(function* () {
  const measured = yield* Effect.forEach(
    roundTripsMs.flatMap((ms) => protocols.map((protocol) => [protocol, ms] as const)),
    ([protocol, ms]) => measure(protocol, ms),
  )
  const inRoundTrips = ({ latency, roundTripMs }: typeof measured[number]) =>
    roundTripMs === 0 ? null : latency.p50Micros / 1e3 / roundTripMs
  return {
    title: "Commits with delays between nodes",
    measured:
      "Three processes with WebSockets and real disks, without services and clients. The leader proposes one command of " +
      "256 bytes at a time. Paxos has no leader; there, one node proposes, and each command has its own instance. Latencies " +
      "run from the proposal until the proposer knows that the command is chosen. The last column divides the median by the " +
      "added delay.",
    table: {
      columns: [
        { title: "protocol" },
        { title: "added per round trip", unit: "ms" },
        { title: "commits" },
        { title: "p50", unit: "ms", digits: 2 },
        { title: "p99", unit: "ms", digits: 2 },
        { title: "p50", unit: "round trips", digits: 2 },
      ],
      rows: measured.map((one) => [
        one.protocol,
        one.roundTripMs,
        one.latency.count,
        one.latency.p50Micros / 1e3,
        one.latency.p99Micros / 1e3,
        inRoundTrips(one),
      ]),
    },
    plots: [{
      kind: "lines",
      title: "Round trips to commit",
      x: { label: "ms added per round trip", scale: "log10" },
      y: { label: "round trips", scale: "linear" },
      series: protocols.map(({ name }) => ({
        name,
        points: measured.filter((one) => one.protocol === name)
          .flatMap((one) => {
            const y = inRoundTrips(one)
            return y === null ? [] : [{ x: one.roundTripMs, y }]
          }),
      })),
    }],
    notes: [
      "The machine itself adds to the one or two round trips of the protocol: syncs, sockets and the code. The nodes also poll " +
      "the clock during the last two milliseconds of each delay, because timers are not precise enough.",
    ],
  }
})
