/**
 * The tables and plots of a comparison. The first is the summary: round trips, milliseconds, messages and syncs by
 * protocol.
 *
 * @module
 */
import { at } from "./at.ts"
import { hasLeader } from "./cluster.ts"
import type { Measured } from "./realTime.ts"
import { formatNumber, median, type Plot, type Section, type Series } from "./report/Report.ts"
import { quorumRoundTripMs, roundTripMs, type Topology } from "./Topology.ts"
import { type CommitLatency, type Placement, type Proposer, roundedMean, type Survey, type Work } from "./virtual.ts"

/** The cost of a commit at a proposer. */
export interface Counted extends Proposer, Work {
  readonly roundTrips: number
}

const ofLiveNodes =
  "Milliseconds are the median of live nodes on this machine, with WebSockets and real disks. They share " +
  "one process, so their disks sync one after another."

/** Shows the counts, beside the latencies of live nodes if any ran. */
export const summarySection = (
  nodes: number,
  counted: ReadonlyArray<Counted>,
  live: ReadonlyArray<Measured>,
): Section => ({
  title: "Round trips and milliseconds",
  measured:
    `The cost of a commit among ${nodes} nodes, with one command at a time. Round trips are counted in a simulation, ` +
    "where only messages take time. A round trip is two message delays. " +
    (live.length === 0 ? "Milliseconds were not measured. A commit runs" : `${ofLiveNodes} Both run`) +
    " from the proposal until the proposer knows that its command is chosen. Messages and syncs are those of " +
    "all nodes together, without heartbeats, and include the work after the proposer has its answer.",
  table: {
    columns: [
      { title: "protocol" },
      { title: "proposing at" },
      { title: "round trips" },
      { title: "live", unit: "ms", digits: 2 },
      { title: "messages" },
      { title: "syncs" },
    ],
    rows: counted.map(({ at, messages, place, protocol, roundTrips, syncs }) => {
      const measured = live.find((one) => one.protocol === protocol && one.place === place)
      const liveMs = measured === undefined ? null : measured.latency.p50Micros / 1e3
      return [protocol.name, at, roundTrips, liveMs, messages, syncs]
    }),
  },
  plots: [{
    kind: "bars",
    title: "Round trips to commit",
    x: { label: "protocol", scale: "category" },
    y: { label: "round trips", scale: "linear" },
    series: Array.from(Map.groupBy(counted, ({ at }) => at), ([at, all]) => ({
      name: `proposing at ${at}`,
      points: all.map(({ protocol, roundTrips }) => ({ x: protocol.name, y: roundTrips })),
    })),
  }],
  notes: [
    "A command is an entry of a log, a value in a new instance of consensus, or a write to a new register or key. A follower " +
    "is the member after the leader.",
  ],
})

const byTopology = (surveys: ReadonlyArray<Survey>): ReadonlyArray<[Topology, ReadonlyArray<Survey>]> =>
  Array.from(Map.groupBy(surveys, ({ topology }) => topology))

/** Makes one series of those with the same points, which would hide each other or crowd the plot. */
const merged = (all: ReadonlyArray<Series>): ReadonlyArray<Series> =>
  Array.from(Map.groupBy(all, ({ points }) => JSON.stringify(points)).values())
    .map((same) =>
      same.reduce((one, { name }) => ({ ...one, name: `${one.name}, ${name}`, colorOf: one.colorOf ?? one.name }))
    )

// ---------------------------------------------------------------------------------------------------------------------
// Commit latency by the rate of conflicts, and the rate at which a protocol loses to a log with a leader.

const percentages = [0, 10, 25, 50, 75, 100]

/** The mean latency of commands that meet no other, and of those that conflict. */
interface LatencyCurve {
  readonly name: string
  readonly aloneMs: number
  readonly conflictingMs: number
}

const curveOf = ({ conflicting, contested, protocol }: Survey): LatencyCurve => ({
  name: protocol.name,
  aloneMs: contested.meanMs,
  conflictingMs: roundedMean(conflicting.map(({ ms }) => ms)),
})

const meanMsAt = ({ aloneMs, conflictingMs }: LatencyCurve, percentage: number): number =>
  aloneMs + (conflictingMs - aloneMs) * percentage / 100

/** Says where two curves cross, or that they do not. */
export const crossing = (one: LatencyCurve, rival: LatencyCurve): string => {
  const [first, last] = [one.aloneMs - rival.aloneMs, one.conflictingMs - rival.conflictingMs]
  const percentage = 100 * first / (first - last)
  if (first * last < 0) {
    const rate = `${formatNumber(percentage, percentage < 1 ? 1 : 0)}% of commands conflict`
    return `${one.name} ${first < 0 ? "loses to" : "beats"} ${rival.name} once more than ${rate}`
  }
  if (first === 0 && last === 0) return `${one.name} is as fast as ${rival.name} at every rate`
  if (first === 0) {
    return `${one.name} ${last > 0 ? "loses to" : "beats"} ${rival.name} as soon as any commands conflict`
  }
  return first > 0
    ? `${one.name} loses to ${rival.name} even without conflicts`
    : `${one.name} never loses to ${rival.name}`
}

const isLedLog = ({ protocol }: Survey): boolean => protocol.kind === "log" && hasLeader(protocol)

/** Sets each protocol in which commands compete against the first log in which a leader orders them. */
const crossings = (surveys: ReadonlyArray<Survey>): ReadonlyArray<string> => {
  const [first] = surveys.filter(isLedLog)
  const all = surveys.filter((survey) => !isLedLog(survey)).flatMap((survey) => {
    const rival = surveys.find(({ protocol, topology }) => protocol === first?.protocol && topology === survey.topology)
    return rival === undefined
      ? []
      : [{ network: survey.topology.name, says: crossing(curveOf(survey), curveOf(rival)) }]
  })
  return Array.from(
    Map.groupBy(all, ({ says }) => says),
    ([says, same]) => `${says} (${same.map(({ network }) => network).join(", ")}).`,
  ).toSorted()
}

/** Shows the mean latency at some rates. */
export const conflictsSection = (surveys: ReadonlyArray<Survey>, isLeaderGiven: boolean): Section => ({
  title: "Latency by rate of conflicts",
  measured: "Mean simulated time of a commit. Clients sit beside every node, and each place sends the same number of " +
    `commands. ${
      isLeaderGiven ? "Leaders are where you put them" : "Each leader is in its best place"
    }. Two commands ` +
    "conflict if two places propose them at the same moment, for the same instance, register or key. A loser tries again, " +
    "and its time runs until its own command is committed. The rates of 0% and 100% are simulated, the latter over all " +
    "pairs of places. The rates between them are weighted means of these two.",
  table: {
    columns: [
      { title: "network" },
      { title: "protocol" },
      { title: "leader" },
      ...percentages.map((percentage) => ({ title: `${percentage}%`, unit: "ms" })),
    ],
    rows: surveys.map((survey) => [
      survey.topology.name,
      survey.protocol.name,
      hasLeader(survey.protocol) ? at(survey.topology.regions, survey.contested.leader) : null,
      ...percentages.map((percentage) => meanMsAt(curveOf(survey), percentage)),
    ]),
  },
  plots: byTopology(surveys).map(([{ name }, surveys]) => ({
    kind: "lines",
    title: `Mean milliseconds to commit, by rate of conflicts: ${name}`,
    x: { label: "commands that conflict (%)", scale: "linear" },
    y: { label: "ms", scale: "linear" },
    series: merged(
      surveys.map(curveOf).map((curve) => ({
        name: curve.name,
        points: percentages.map((x) => ({ x, y: meanMsAt(curve, x) })),
      })),
    ),
  })),
  notes: [
    ...crossings(surveys),
    "Clients that all sit beside the leader would favour the logs, because no command would have to be forwarded. " +
    "Conflicts among three or more commands are not measured.",
  ],
})

// ---------------------------------------------------------------------------------------------------------------------
// The round trips of a commit when two nodes propose at the same time.

/** Counts forwarding to the leader as one round trip, and divides the rest by the round trip to the nearest majority. */
const roundTripsOf = ({ contested, protocol, topology }: Survey, { ms, place }: CommitLatency): number => {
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

// ---------------------------------------------------------------------------------------------------------------------
// The best region for the leader of each protocol.

/** The regions that are as good as the best one. */
const bestRegions = ({ best, placements, topology }: Survey): string => {
  const isBest = ({ meanMs, worstMs }: Placement) => meanMs === best.meanMs && worstMs === best.worstMs
  return placements.filter(isBest).map(({ leader }) => at(topology.regions, leader)).join(" or ")
}

const plotByLeader = ({ name, regions }: Topology, surveys: ReadonlyArray<Survey>): Plot => {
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
  plots: byTopology(surveys).map(([topology, surveys]) => plotByLeader(topology, surveys)),
})

// ---------------------------------------------------------------------------------------------------------------------
// Commit latency between regions of the world.

const plotByProposer = ({ name, regions }: Topology, leader: string, surveys: ReadonlyArray<Survey>): Plot => ({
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
  const [all, names] = [byTopology(surveys), [...new Set(surveys.map(({ protocol }) => protocol.name))]]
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
    plots: all.map(([topology, surveys]) => plotByProposer(topology, leader, surveys)),
    notes: [
      `From ${leader}, a round trip to the nearest majority takes ${majorities.join(" and ")}.`,
      ...new Set(all.map(([{ source }]) => source)),
    ],
  }
}
