/**
 * Measures a protocol on a topology: with its leader in every place, and with conflicts.
 *
 * @module
 */
import { Effect } from "effect"
import type { Protocol } from "../../protocols/Protocol.ts"
import { at } from "./at.ts"
import { hasLeader } from "./cluster/start.ts"
import { WrongLeader } from "./cluster/WrongLeader.ts"
import { Explained } from "./LeftOut.ts"
import type { Topology } from "./regions/Topology.ts"
import { mean } from "./report/mean.ts"
import { alone, type CommitLatency, contended } from "./virtual.ts"

/** The latencies with the leader in one place. */
export interface Placement {
  readonly leader: number
  /** The latency of a commit without conflicts, by the place of the proposer. */
  readonly ms: ReadonlyArray<number>
  readonly meanMs: number
  readonly worstMs: number
}

/** The simulated latencies of a protocol on a topology. */
export interface Survey {
  readonly protocol: Protocol
  readonly topology: Topology
  /** One for each place of the leader. A protocol without a leader has only one. */
  readonly placements: ReadonlyArray<Placement>
  /** With the leader where the user put it, or else in the first place. */
  readonly given: Placement
  /** The one with the lowest mean, and among those with the lowest worst case. */
  readonly best: Placement
  /** With the leader where the user put it, or else in the best place. A bad place would flatter its rivals. */
  readonly contested: Placement
  /** The latencies of commands that conflict, with the leader as in `contested`. */
  readonly conflicting: ReadonlyArray<CommitLatency>
}

/** What to survey. */
export interface Options {
  /** The place of the leader, if the user chose one. */
  readonly leader: number | undefined
  /** The least number of conflicts to simulate. */
  readonly conflicts: number
}

/** Sums of the same latencies in another order differ in their last bits. */
export const roundedMean = (ms: ReadonlyArray<number>): number => Math.round(mean(ms) * 1e6) / 1e6

const measure: (protocol: Protocol, topology: Topology, options: Options) => Effect.Effect<Survey, unknown> = Effect
  .fnUntraced(function* (protocol, topology, options) {
    const places = topology.regions.map((_, place) => place)
    const placements = yield* Effect.forEach(
      hasLeader(protocol) ? places : [0],
      (leader) =>
        Effect.map(
          alone({ protocol, topology, leader }),
          (ms): Placement => ({ leader, ms, meanMs: roundedMean(ms), worstMs: Math.max(...ms) }),
        ),
    )
    const best = at(placements.toSorted((a, b) => a.meanMs - b.meanMs || a.worstMs - b.worstMs), 0)
    const given = at(placements, hasLeader(protocol) ? options.leader ?? 0 : 0)
    const contested = options.leader === undefined ? best : given
    const pairs = places.length * (places.length - 1) / 2
    const seeds = Math.ceil(options.conflicts / pairs)
    const duels = yield* contended({ protocol, topology, leader: contested.leader }, seeds)
    return { protocol, topology, placements, given, best, contested, conflicting: duels.flat() }
  })

const isWrongLeader = (error: unknown): boolean => error instanceof Explained && error.cause instanceof WrongLeader

/**
 * Runs the simulations. `"elected"` is the default claim, so a log whose first member always leads may carry it. Such a
 * leader can be moved only by turning the members.
 */
export const survey = (protocol: Protocol, topology: Topology, options: Options): Effect.Effect<Survey, unknown> =>
  Effect.catch(
    measure(protocol, topology, options),
    (error) =>
      protocol.firstLeader !== "elected" || !isWrongLeader(error) ? Effect.fail(error) : Effect.mapBoth(
        measure({ ...protocol, firstLeader: 0 }, topology, options),
        { onSuccess: (turned) => ({ ...turned, protocol }), onFailure: () => error },
      ),
  )

/** The surveys of each topology. */
export const byTopology = (surveys: ReadonlyArray<Survey>): ReadonlyArray<[Topology, ReadonlyArray<Survey>]> =>
  Array.from(Map.groupBy(surveys, ({ topology }) => topology))

/** The names of the protocols, each once. */
export const namesIn = (surveys: ReadonlyArray<Survey>): ReadonlyArray<string> => [
  ...new Set(surveys.map(({ protocol }) => protocol.name)),
]
