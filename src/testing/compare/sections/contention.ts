/**
 * The round trips of a commit when two nodes propose at the same time.
 *
 * @module
 */
import { hasLeader } from "../cluster/start.ts"
import { quorumRoundTripMs, roundTripMs } from "../regions/Topology.ts"
import { median } from "../report/median.ts"
import type { Section } from "../report/Report.ts"
import type { Survey } from "../survey.ts"
import type { CommitLatency } from "../virtual.ts"
import { merged } from "./merged.ts"

/** Counts forwarding to the leader as one round trip, and divides the rest by the round trip to the nearest majority. */
export const roundTripsOf = ({ contested, protocol, topology }: Survey, { ms, place }: CommitLatency): number => {
  const coordinator = hasLeader(protocol) ? contested.leader : place
  const restMs = ms - roundTripMs(topology, place, coordinator)
  const roundTrips = restMs / quorumRoundTripMs(topology, coordinator) + (place === coordinator ? 0 : 1)
  return Math.round(roundTrips * 1e3) / 1e3
}

const summaryOf = (survey: Survey) => {
  const both = survey.conflicting.map((latency) => roundTripsOf(survey, latency))
  return {
    network: survey.topology.name,
    protocol: survey.protocol.name,
    alone: median(survey.contested.ms.map((ms, place) => roundTripsOf(survey, { ms, place }))),
    typical: median(both),
    worst: Math.max(...both),
    typicalMs: median(survey.conflicting.map(({ ms }) => ms)),
  }
}

/** Shows the typical and the worst conflict. */
export const contentionSection = (surveys: ReadonlyArray<Survey>): Section => {
  const all = surveys.map(summaryOf)
  return {
    title: "Two proposers at once",
    measured: "The conflicts above, in round trips. A round trip goes from the leader, or else from the proposer, to " +
      "its nearest majority. Forwarding to the leader counts as one more. The simulations differ in their random waits, " +
      "and in the order in which nodes read messages that arrive together.",
    table: {
      columns: [
        { title: "network" },
        { title: "protocol" },
        { title: "round trips alone, median" },
        { title: "two at once, median" },
        { title: "worst" },
        { title: "two at once, median", unit: "ms" },
      ],
      rows: all.map((one) => [one.network, one.protocol, one.alone, one.typical, one.worst, one.typicalMs]),
    },
    plots: [{
      kind: "bars",
      title: "Round trips to commit when two nodes propose at once (median)",
      x: { label: "network", scale: "category" },
      y: { label: "round trips", scale: "linear" },
      series: merged(Array.from(Map.groupBy(all, ({ protocol }) => protocol), ([name, own]) => ({
        name,
        points: own.map(({ network, typical }) => ({ x: network, y: typical })),
      }))),
    }],
    notes: [
      "A proposer that is rejected waits for a random time, at first up to the longest round trip. A longer wait " +
      "wastes time, and a shorter one lets two proposers reject each other more often.",
      ...new Set(surveys.map(({ topology }) => topology.source)),
    ],
  }
}
