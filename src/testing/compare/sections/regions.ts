/**
 * Commit latency between regions of the world.
 *
 * @module
 */
import { at } from "../at.ts"
import { quorumRoundTripMs, type Topology } from "../regions/Topology.ts"
import { formatNumber } from "../report/figure.ts"
import type { Plot, Section } from "../report/Report.ts"
import { byTopology, namesIn, type Survey } from "../survey.ts"
import { merged } from "./merged.ts"

const plotOf = ({ name, regions }: Topology, leader: string, surveys: ReadonlyArray<Survey>): Plot => ({
  kind: "bars",
  title: `Milliseconds to commit in ${name}; a leader is in ${leader}`,
  x: { label: "region of the proposer", scale: "category" },
  y: { label: "ms", scale: "linear" },
  series: merged(surveys.map(({ given, protocol }) => ({
    name: protocol.name,
    points: given.ms.map((ms, place) => ({ x: at(regions, place), y: ms })),
  }))),
})

/** Shows the latency in each region. Every topology has the region of the leader. */
export const regionsSection = (surveys: ReadonlyArray<Survey>, leader: string): Section => {
  const [all, names] = [byTopology(surveys), namesIn(surveys)]
  const majorities = all.map(([topology]) =>
    `${formatNumber(quorumRoundTripMs(topology, topology.regions.indexOf(leader)))} ms with ${topology.name}`
  )
  return {
    title: "Between regions",
    measured:
      "Simulated time of a commit, with one node per region and one command at a time. The client sits beside " +
      `the node at which it proposes. The leader is in ${leader}. The members are in the order of the regions, ` +
      "which is turned only for a protocol whose first leader is a certain member.",
    table: {
      columns: [
        { title: "regions" },
        { title: "proposing in" },
        ...names.map((title) => ({ title, unit: "ms", digits: 1 })),
      ],
      rows: all.flatMap(([topology, surveys]) =>
        topology.regions.map((region, place) => [
          topology.name,
          region,
          ...names.map((name) => surveys.find(({ protocol }) => protocol.name === name)?.given.ms[place] ?? null),
        ])
      ),
    },
    plots: all.map(([topology, surveys]) => plotOf(topology, leader, surveys)),
    notes: [
      `From ${leader}, a round trip to the nearest majority takes ${majorities.join(" and ")}.`,
      ...new Set(all.map(([{ source }]) => source)),
    ],
  }
}
