/**
 * The options of a comparison, checked and with their defaults.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { nearestSize } from "../../protocols/Claims.ts"
import type { AnyProtocol, Protocol } from "../../protocols/Protocol.ts"
import { at } from "./at.ts"
import { maxNodes } from "./limits.ts"
import type { LoadOptions } from "./load/settings.ts"
import { fiveRegions, keyOf, lan, problemWith, threeRegions, type Topology } from "./Topology.ts"

/** What to compare. */
export interface Options<P extends AnyProtocol = Protocol> {
  /** The crossings are those with the first log that has a leader. */
  readonly protocols: ReadonlyArray<P>
  /** One node runs in each region. Default: three and five regions of the world, and a LAN for conflicts. */
  readonly regions?: Topology | undefined
  /** The region of the leader. Default: the first one, and for conflicts the best one. */
  readonly leader?: string | undefined
  /** Measures under this load, in place of single commits. `{}` takes all defaults. Default: no. */
  readonly load?: LoadOptions | undefined
  /**
   * The number of nodes for counting round trips, and in real time. Default: 3. Under load, it is the number of default
   * regions, 5 unless given.
   */
  readonly nodes?: number | undefined
  /** Measures in real time too. Live nodes keep their disks under this directory while they run. Default: no. */
  readonly live?: { readonly directory: string } | undefined
  /** Whether to take fewer samples. Default: false. */
  readonly quick?: boolean | undefined
  /** Hears of each step before it begins. */
  readonly onStep?: ((step: string) => Effect.Effect<void>) | undefined
}

/** The options ask for something impossible. */
export class InvalidComparison extends Schema.TaggedError<InvalidComparison>()("InvalidComparison", {
  problem: Schema.String,
}) {
  override get message(): string {
    return `cannot compare: ${this.problem}`
  }
}

export const refuse = (problem: string): InvalidComparison => new InvalidComparison({ problem })

/** The index of the region that the user has named for some purpose. */
export const placeOf = (
  { regions }: Topology,
  name: string,
  purpose: string,
): Effect.Effect<number, InvalidComparison> => {
  const place = regions.map(keyOf).indexOf(keyOf(name))
  if (place >= 0) return Effect.succeed(place)
  return refuse(`there is no region "${name}" for ${purpose}: choose one of "${regions.join('", "')}"`)
}

/**
 * The size of a protocol's group where others have this many nodes. It is the nearest size that the protocol claims,
 * if a comparison can have that size.
 */
export const sizeOf = (protocol: AnyProtocol, nodes: number): number => {
  const size = nearestSize(protocol, nodes)
  return size >= 2 && size <= maxNodes ? size : nodes
}

/** The networks of a comparison. */
export interface Plan {
  readonly nodes: number
  /** The topologies whose places are regions. */
  readonly worldwide: ReadonlyArray<Topology>
  readonly topologies: ReadonlyArray<Topology>
  /** A region of all those that are worldwide, spelled as there. */
  readonly leader: string
}

/** Checks the options. Of the default topologies, it keeps those that have the region of the leader. */
export const plan = (
  { leader, nodes = 3, protocols, regions }: Options<AnyProtocol>,
): Effect.Effect<Plan, InvalidComparison> => {
  const twice = protocols.find(({ name }, index) => protocols.findIndex((other) => other.name === name) < index)
  if (protocols.length === 0) return refuse("there are no protocols: give at least one")
  if (twice !== undefined) return refuse(`two protocols are named "${twice.name}": rename one`)
  if (!Number.isInteger(nodes) || nodes < 2 || nodes > maxNodes) {
    return refuse(`the number of nodes is ${nodes}: give a whole number from 2 to ${maxNodes}`)
  }
  const problem = regions === undefined ? undefined : problemWith(regions)
  if (problem !== undefined) return refuse(problem)

  const known = regions ?? fiveRegions
  return Effect.map(placeOf(known, leader ?? at(known.regions, 0), "the leader"), (place) => {
    const region = at(known.regions, place)
    if (regions !== undefined) return { nodes, leader: region, worldwide: [regions], topologies: [regions] }
    const worldwide = [threeRegions, fiveRegions].filter(({ regions }) => regions.includes(region))
    return { nodes, leader: region, worldwide, topologies: [lan, ...worldwide] }
  })
}
