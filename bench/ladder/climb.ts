/**
 * Finds what each layer costs by subtraction. Each rung is a running system with one layer more than the rung below.
 *
 * @module
 */
import { Array as Arr, Effect, type FileSystem, type Scope } from "effect"
import type { Spawner } from "../../src/internal/Process.ts"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { progress } from "../harness/Progress.ts"
import { mixes, type Order, shape, timed } from "../live/Load.ts"
import { type LoadedCluster, measureRound, medianOf, order, type Round } from "../live/LoadedCluster.ts"

/** A system, named after its top layer. */
export interface Rung {
  readonly name: string
  readonly start: Effect.Effect<LoadedCluster, unknown, Spawner | FileSystem.FileSystem | Scope.Scope>
}

/** Rungs from the bottom up, and their load. */
export interface Ladder {
  readonly title: string
  readonly description: string
  readonly rungs: ReadonlyArray<Rung>
  readonly manyClients: number
}

const efforts = {
  full: { coldCalls: 500, warmUpCalls: 5000, roundMs: 300, rounds: 25 },
  quick: { coldCalls: 50, warmUpCalls: 50, roundMs: 200, rounds: 1 },
} as const satisfies Record<Effort, unknown>

const counted = (clients: number, calls: number): Order => ({ ...shape, ...mixes.puts, clients, until: { calls } })

/** The results of a rung under one load. */
export interface Step {
  readonly name: string
  readonly round: Pick<Round, "callsPerSecond" | "p99Micros" | "nodesMicros" | "loaderMicros">
}

const realMicrosOf = ({ round }: Step): number => 1e6 / round.callsPerSecond
const cpuMicrosOf = ({ round }: Step): number => round.nodesMicros + round.loaderMicros

/** Each rung, and what it adds to the one below. */
export const tableOf = (steps: ReadonlyArray<Step>): Section["table"] => ({
  columns: [
    { title: "up to" },
    { title: "calls per second", digits: 0 },
    { title: "p99", unit: "ms", digits: 1 },
    { title: "real time", unit: "µs", digits: 0 },
    { title: "real time added", unit: "µs", digits: 0 },
    { title: "CPU", unit: "µs", digits: 0 },
    { title: "CPU added", unit: "µs", digits: 0 },
  ],
  rows: steps.map((step, at) => {
    const { name, round: { callsPerSecond, p99Micros } } = step
    const below = steps[at - 1]
    const withAdded = (of: (step: Step) => number) => [of(step), below === undefined ? null : of(step) - of(below)]
    return [name, callsPerSecond, p99Micros / 1e3, ...withAdded(realMicrosOf), ...withAdded(cpuMicrosOf)]
  }),
})

interface Running {
  readonly name: string
  readonly cluster: LoadedCluster
}

/** The rungs take turns, so that a busy machine slows all of them equally. */
const measureWarm = Effect.fnUntraced(function* (running: ReadonlyArray<Running>, clients: number) {
  const { roundMs, rounds, warmUpCalls } = efforts[yield* Effort]
  yield* progress(`${clients} at once, warm-up`)
  for (const { cluster } of running) yield* order(cluster.loader, counted(clients, Math.min(clients, 8) * warmUpCalls))
  const turns = running.map((rung) => ({ ...rung, taken: new Array<Round>() }))
  for (let round = 1; round <= rounds; round++) {
    yield* progress(`${clients} at once, round ${round} of ${rounds}`)
    for (const { cluster, taken } of Arr.rotate(turns, round)) {
      taken.push(yield* measureRound(cluster, timed(mixes.puts, clients, roundMs)))
    }
  }
  return tableOf(turns.map(({ name, taken }) => ({ name, round: medianOf(taken) })))
})

/** Measures a ladder with one client, cold and warm, and with many. */
export const climb: (
  ladder: Ladder,
) => Effect.Effect<ReadonlyArray<Section>, unknown, Spawner | FileSystem.FileSystem> = Effect.fnUntraced(
  function* ({ description, manyClients, rungs, title }) {
    const { coldCalls, rounds } = efforts[yield* Effort]
    const running: Array<Running & Step> = []
    for (const { name, start } of rungs) {
      yield* progress(`${name}, cold`)
      const cluster = yield* start
      running.push({ name, cluster, round: yield* measureRound(cluster, counted(1, coldCalls)) })
    }
    const warm = `Times are per call, and medians of ${rounds} rounds. CPU is that of all nodes and the client. ` +
      "A difference has the noise of two rows, so a small one can come out negative."
    const cold = `The first ${coldCalls} calls after the start, measured once. CPU includes the compiler's threads.`
    return [
      { title: `${title}, 1 client`, measured: `${description} ${warm}`, table: yield* measureWarm(running, 1) },
      { title: `${title}, 1 client, cold`, measured: cold, table: tableOf(running) },
      { title: `${title}, ${manyClients} clients`, measured: warm, table: yield* measureWarm(running, manyClients) },
    ]
  },
  Effect.scoped,
)
