/**
 * Commit latency between regions of the world.
 *
 * @module
 */
import { Effect } from "effect"
import { protocols } from "../cluster/protocols.ts"
import { fiveRegions, threeRegions, type Topology } from "../data/regions.ts"
import { progress } from "../harness/Progress.ts"
import type { Plot, Section } from "../harness/Report.ts"
import { quorumRoundTripMs } from "./geography.ts"
import { alone } from "./virtual.ts"

const topologies = [threeRegions, fiveRegions]

/** The latencies of a protocol, by region. */
interface Measured {
  readonly protocol: string
  readonly ms: ReadonlyArray<number>
}

const measure = Effect.fnUntraced(function* (topology: Topology) {
  yield* progress(topology.name)
  const measured = yield* Effect.forEach(
    protocols,
    (protocol) =>
      Effect.map(alone(protocol, topology), (latencies): Measured => ({
        protocol: protocol.name,
        ms: latencies.map(({ ms }) => ms),
      })),
  )
  return { topology, measured }
})

const plotOf = ({ name, regions }: Topology, measured: ReadonlyArray<Measured>): Plot => ({
  kind: "bars",
  title: `Milliseconds to commit in ${name}; a leader is in ${regions[0]}`,
  x: { label: "region of the proposer", scale: "category" },
  y: { label: "ms", scale: "linear" },
  series: measured.map(({ ms, protocol }) => ({
    name: protocol,
    points: regions.map((region, place) => ({ x: region, y: ms[place] ?? Number.NaN })),
  })),
})

/** Measures three regions and five. */
export const regionsSection: Effect.Effect<Section, unknown> = Effect.gen(function* () {
  const all = yield* Effect.forEach(topologies, measure)
  const [leader] = threeRegions.regions
  return {
    title: "Between regions",
    measured:
      `Simulated time of a commit, with one node per region and one command at a time. The leader is in ${leader}. ` +
      "Round trips are those that IBM Cloud publishes (`bench/data/regions.ts`). A commit takes one round trip from the " +
      "leader to the nearest majority, and another one if a follower has to forward the command to the leader. Paxos takes " +
      "two round trips from the proposer to its nearest majority.",
    table: {
      columns: [
        { title: "regions" },
        { title: "proposing in" },
        ...protocols.map(({ name }) => ({ title: name, unit: "ms", digits: 1 })),
      ],
      rows: all.flatMap(({ measured, topology }) =>
        topology.regions.map((region, place) => [
          topology.name,
          region,
          ...measured.map(({ ms }) => ms[place] ?? null),
        ])
      ),
    },
    plots: all.map(({ measured, topology }) => plotOf(topology, measured)),
    notes: [
      `From ${leader}, a round trip to the nearest majority takes ${
        topologies.map((topology) => `${quorumRoundTripMs(topology, 0)} ms with ${topology.name}`).join(" and ")
      }.`,
      threeRegions.source,
    ],
  }
})
