/**
 * Puts on a cluster whose nodes are far apart, under different loads.
 *
 * @module
 */
import { Effect, type FileSystem, type PlatformError } from "effect"
import type { ProcessFailed, Spawner } from "../../src/internal/Process.ts"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import type { Effort } from "../harness/Effort.ts"
import { progress } from "../harness/Progress.ts"
import { plotsOf } from "./callTables.ts"
import { mixes } from "./Load.ts"
import { measureCalls, type Rounds } from "./measureCalls.ts"
import { startSynod } from "./SynodCluster.ts"

/** The delay that is added to each round trip between nodes, in milliseconds. */
const roundTripsMs: ReadonlyArray<number> = [1, 10, 50]

const efforts: Record<Effort, Rounds> = {
  full: { warmUpMs: 2_000, roundMs: 3_000, rounds: 3 },
  quick: { warmUpMs: 500, roundMs: 500, rounds: 1 },
}

const measure = Effect.fnUntraced(function* (roundTripMs: number) {
  yield* progress(`${roundTripMs} ms added per round trip`)
  const system = `${roundTripMs} ms`
  const measured = yield* measureCalls({ [system]: yield* startSynod({ roundTripMs }) }, mixes.puts, efforts)
  return measured.map((puts) => ({ ...puts, roundTripMs, roundTrips: puts.p50Micros / 1e3 / roundTripMs }))
}, Effect.scoped)

/** Measures puts from 1 to 256 clients, with 1 to 50 ms between nodes. */
export const slowWireSection: Effect.Effect<
  Section,
  ProcessFailed | PlatformError.PlatformError,
  Spawner | FileSystem.FileSystem
> = Effect.gen(function* () {
  const measured = (yield* Effect.forEach(roundTripsMs, measure)).flat()
  return {
    title: "Puts with delays between nodes",
    measured:
      "The same load on the same kind of cluster, with a delay in each round trip between nodes, half of it in each direction. " +
      "There is no delay between client and leader. The table shows medians over the rounds. Its last column divides the " +
      "median latency by the added delay.",
    table: {
      columns: [
        { title: "added per round trip", unit: "ms" },
        { title: "clients" },
        { title: "puts per second", digits: 0 },
        { title: "p50", unit: "ms", digits: 2 },
        { title: "p99", unit: "ms", digits: 2 },
        { title: "p50", unit: "round trips", digits: 2 },
      ],
      rows: measured.map(({ clients, p50Micros, p99Micros, callsPerSecond, roundTripMs, roundTrips }) => [
        roundTripMs,
        clients,
        callsPerSecond,
        p50Micros / 1e3,
        p99Micros / 1e3,
        roundTrips,
      ]),
    },
    plots: plotsOf(measured, "puts"),
    notes: [
      "The put of a lone client takes one round trip between nodes. The machine itself adds the rest: syncs, sockets, the code, " +
      "and the way between client and leader. Many clients also wait for the processors, which all nodes share. On top of " +
      "that, the nodes poll the clock during the last two milliseconds of each delay, because timers are not precise enough.",
    ],
  }
})
