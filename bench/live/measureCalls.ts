/**
 * Calls on several clusters, under different loads.
 *
 * @module
 */
import { Array as Arr, Effect } from "effect"
import type { ProcessFailed, Spawner } from "../../src/internal/Process.ts"
import { Effort } from "../harness/Effort.ts"
import { progress } from "../harness/Progress.ts"
import { concurrencies, type Mix, timed } from "./Load.ts"
import { type LoadedCluster, measureRound, medianOf, order, type Round } from "./LoadedCluster.ts"

/** The duration of each load, for the warm-up and in every round. */
export interface Rounds {
  readonly warmUpMs: number
  readonly roundMs: number
  readonly rounds: number
}

const standard: Record<Effort, Rounds> = {
  full: { warmUpMs: 3_000, roundMs: 3_000, rounds: 5 },
  quick: { warmUpMs: 1_000, roundMs: 1_000, rounds: 2 },
}

/** The results of a system with a number of clients: the median of the rounds. */
export interface Calls extends Round {
  readonly system: string
  readonly clients: number
}

/** Measures in rounds. The systems take turns at each load, so that a busy machine slows all of them equally. */
export const measureCalls: (
  systems: { readonly [name: string]: LoadedCluster },
  mix: Mix,
  efforts?: Record<Effort, Rounds>,
) => Effect.Effect<ReadonlyArray<Calls>, ProcessFailed, Spawner> = Effect.fnUntraced(
  function* (systems, mix, efforts = standard) {
    const { roundMs, rounds, warmUpMs } = efforts[yield* Effort]
    const turns = concurrencies.flatMap((clients) =>
      Object.entries(systems).map(([system, cluster]) => ({ system, cluster, clients, rounds: new Array<Round>() }))
    )
    for (const { clients, cluster, system } of turns) {
      yield* progress(`${system}, ${clients} clients, warm-up`)
      yield* order(cluster.loader, timed(mix, clients, warmUpMs))
    }
    for (let round = 1; round <= rounds; round++) {
      yield* progress(`round ${round} of ${rounds}`)
      // The first system at a load feels the after-effects of the previous load, so each system goes first in turn.
      const rotated = Arr.chunksOf(turns, Object.keys(systems).length).flatMap((atLoad) => Arr.rotate(atLoad, round))
      for (const { clients, cluster, rounds } of rotated) {
        rounds.push(yield* measureRound(cluster, timed(mix, clients, roundMs)))
      }
    }
    return turns.map(({ clients, rounds, system }) => ({ system, clients, ...medianOf(rounds) }))
  },
)
