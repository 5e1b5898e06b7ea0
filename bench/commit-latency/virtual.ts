/**
 * Commit latency in virtual time, where only messages take time.
 *
 * @module
 */
import { Clock, Effect, Option, type Scope } from "effect"
import { Simulation } from "../../src/testing/simulation/mod.ts"
import type { Cluster, Commit } from "../cluster/Cluster.ts"
import { inMemory } from "../cluster/machines.ts"
import type { Protocol } from "../cluster/protocols.ts"
import type { Topology } from "../data/regions.ts"
import { linksOf, longestRoundTripMs } from "./geography.ts"

/** The latency of one commit, in milliseconds of virtual time. */
export interface CommitLatency {
  /** The index of the node that proposed. If the protocol has a leader, it is the node at index 0. */
  readonly place: number
  readonly ms: number
}

const timed = (commit: Commit, place: number): Effect.Effect<CommitLatency, unknown> =>
  Effect.gen(function* () {
    const before = yield* Clock.monotonicTimeNanos
    yield* commit("command")
    return { place, ms: Number((yield* Clock.monotonicTimeNanos) - before) / 1e6 }
  })

/** Long enough for all messages in flight to arrive. */
const quiet = Effect.sleep("3 seconds")

const simulate = <A>(
  protocol: Protocol,
  topology: Topology,
  seed: number,
  measure: (cluster: Cluster) => Effect.Effect<A, unknown, Scope.Scope>,
): Effect.Effect<A, unknown> =>
  inMemory(topology.regions.length, linksOf(topology)).pipe(
    Effect.flatMap((machines) => protocol.start(machines, longestRoundTripMs(topology))),
    Effect.flatMap(measure),
    (program) => Simulation.run(program, { seed }),
    Effect.map(({ value }) => Option.getOrThrow(value)),
  )

/** Each node in turn commits one command while the others are idle. */
export const alone = (protocol: Protocol, topology: Topology): Effect.Effect<ReadonlyArray<CommitLatency>, unknown> =>
  simulate(
    protocol,
    topology,
    1,
    (cluster) => Effect.forEach(cluster, (commit, place) => Effect.andThen(quiet, timed(commit, place))),
  )

/** The latencies of two commands that were proposed at the same time. */
export type Duel = readonly [CommitLatency, CommitLatency]

/** Each node in turn proposes at the same time as its neighbour. All of that happens once per seed. */
export const contended = (
  protocol: Protocol,
  topology: Topology,
  seeds: number,
): Effect.Effect<ReadonlyArray<Duel>, unknown> =>
  Effect.map(
    Effect.forEach(Array.from({ length: seeds }, (_, seed) => seed), (seed) =>
      simulate(protocol, topology, seed, (cluster) => {
        const proposers = cluster.map(timed)
        return Effect.forEach(proposers, (one, place) => {
          const next = proposers[(place + 1) % proposers.length] ?? one
          return Effect.andThen(quiet, Effect.all([one, next], { concurrency: 2 }))
        })
      })),
    (duels) =>
      duels.flat(),
  )
