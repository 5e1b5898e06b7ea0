/**
 * The best region for the leader of each protocol.
 *
 * @module
 */
import { at } from "../at.ts"
import type { Topology } from "../regions/Topology.ts"
import type { Plot, Section } from "../report/Report.ts"
import { byTopology, type Placement, type Survey } from "../survey.ts"
import { merged } from "./merged.ts"

/** The regions that are as good as the best one. */
const bestRegions = ({ best, placements, topology }: Survey): string => {
  const isBest = ({ meanMs, worstMs }: Placement) => meanMs === best.meanMs && worstMs === best.worstMs
  return placements.filter(isBest).map(({ leader }) => at(topology.regions, leader)).join(" or ")
}

const plotOf = ({ name, regions }: Topology, surveys: ReadonlyArray<Survey>): Plot => {
  const series = merged(surveys.map(({ placements, protocol }) => ({
    name: protocol.name,
    points: placements.map(({ leader, meanMs }) => ({ x: at(regions, leader), y: meanMs })),
  })))
  // A single series has no legend.
  const of = series.length === 1 ? `: ${at(series, 0).name}` : ""
  return {
    kind: "bars",
    title: `Mean milliseconds to commit in ${name}, by the place of the leader${of}`,
    x: { label: "region of the leader", scale: "category" },
    y: { label: "ms", scale: "linear" },
    series,
  }
}

/** Names the best places, and compares them with the given one. Every protocol has a leader. */
export const leaderSection = (surveys: ReadonlyArray<Survey>, leader: string): Section => ({
  title: "The best place for the leader",
  measured:
    "The simulation above, with the leader in each region in turn. The best place has the lowest mean latency " +
    "over the regions, as if each had the same number of clients. Among equal means, the slowest region decides.",
  table: {
    columns: [
      { title: "regions" },
      { title: "protocol" },
      { title: "best place" },
      { title: "mean", unit: "ms", digits: 1 },
      { title: "slowest region", unit: "ms", digits: 1 },
      { title: `mean with the leader in ${leader}`, unit: "ms", digits: 1 },
    ],
    rows: surveys.map((survey) => {
      const { best, given, protocol, topology } = survey
      return [topology.name, protocol.name, bestRegions(survey), best.meanMs, best.worstMs, given.meanMs]
    }),
  },
  plots: byTopology(surveys).map(([topology, surveys]) => plotOf(topology, surveys)),
})
