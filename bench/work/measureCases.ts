/**
 * Runs loads on clusters with a probe, and measures each case.
 *
 * @module
 */
import { Array as Arr, Effect, type FileSystem, Record } from "effect"
import type { ReplicatedClient } from "@synod/synod"
import type { Process, Spawner } from "../../src/internal/Process.ts"
import type { Call } from "../actors/loads.ts"
import { progress } from "../harness/Progress.ts"
import type { Load, Stage } from "./loads.ts"
import { type ProbedCluster, startProbed } from "./ProbedCluster.ts"

/** A load that is ready to run. */
export interface Prepared {
  readonly nodes: ReadonlyArray<Process>
  /** The calls of a round. */
  readonly calls: number
  readonly round: Call
}

/** Runs rounds of a load, and returns the figures of each node. */
export type Meter<A> = (
  load: Prepared,
) => Effect.Effect<ReadonlyArray<A>, unknown, ReplicatedClient | Spawner | FileSystem.FileSystem>

/** Figures for each case, by its name. */
export type ByCase<A> = Record.ReadonlyRecord<string, A>

const measureLoad = <A>(cluster: ProbedCluster, { calls, cases, prepare }: Load, meter: Meter<A>) =>
  Effect.gen(function* () {
    yield* progress(cases.join("; "))
    const round = yield* prepare(cluster, calls)
    return Arr.zip(cases, yield* meter({ nodes: cluster.nodes, calls, round }))
  }).pipe(Effect.scoped, Effect.provide(cluster.client))

/** Measures the cases of these stages, on nodes that preload a probe. The clusters wait for their first elections together. */
export const measureCases = <A>(
  stages: ReadonlyArray<Stage>,
  probe: string,
  meter: Meter<A>,
): Effect.Effect<ByCase<A>, unknown, Spawner | FileSystem.FileSystem> =>
  Effect.scoped(Effect.gen(function* () {
    const clusters = yield* Effect.forEach(stages, ({ size }) => startProbed(probe, size), { concurrency: "unbounded" })
    const runs = Arr.zip(stages, clusters).flatMap(([{ loads }, cluster]) =>
      loads.map((load) => measureLoad(cluster, load, meter))
    )
    return Record.fromEntries((yield* Effect.all(runs)).flat())
  }))
