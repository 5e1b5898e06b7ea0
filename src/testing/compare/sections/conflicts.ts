/**
 * Commit latency by the rate of conflicts, and the rate at which a protocol loses to a log with a leader.
 *
 * @module
 */
import { at } from "../at.ts"
import { hasLeader } from "../cluster/start.ts"
import { formatNumber } from "../report/figure.ts"
import type { Section } from "../report/Report.ts"
import { byTopology, roundedMean, type Survey } from "../survey.ts"
import { merged } from "./merged.ts"

const percentages = [0, 10, 25, 50, 75, 100]

/** The mean latency of commands that meet no other, and of those that conflict. */
export interface Line {
  readonly name: string
  readonly aloneMs: number
  readonly conflictingMs: number
}

const lineOf = ({ conflicting, contested, protocol }: Survey): Line => ({
  name: protocol.name,
  aloneMs: contested.meanMs,
  conflictingMs: roundedMean(conflicting.map(({ ms }) => ms)),
})

const meanMsAt = ({ aloneMs, conflictingMs }: Line, percentage: number): number =>
  aloneMs + (conflictingMs - aloneMs) * percentage / 100

/** Says where two lines cross, or that they do not. */
export const crossing = (one: Line, rival: Line): string => {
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
    ? `${one.name} loses to ${rival.name} even without conflicts, so there is no crossing`
    : `${one.name} never loses to ${rival.name}, so there is no crossing`
}

const isLedLog = ({ protocol }: Survey): boolean => protocol.kind === "log" && hasLeader(protocol)

/** Sets each protocol in which commands compete against the first log in which a leader orders them. */
const crossings = (surveys: ReadonlyArray<Survey>): ReadonlyArray<string> => {
  const [first] = surveys.filter(isLedLog)
  const all = surveys.filter((survey) => !isLedLog(survey)).flatMap((survey) => {
    const rival = surveys.find(({ protocol, topology }) => protocol === first?.protocol && topology === survey.topology)
    return rival === undefined ? [] : [{ network: survey.topology.name, says: crossing(lineOf(survey), lineOf(rival)) }]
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
    "conflict if two places propose them at the same moment, for the same instance or register. The loser tries again, " +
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
      ...percentages.map((percentage) => meanMsAt(lineOf(survey), percentage)),
    ]),
  },
  plots: byTopology(surveys).map(([{ name }, surveys]) => ({
    kind: "lines",
    title: `Mean milliseconds to commit, by rate of conflicts: ${name}`,
    x: { label: "commands that conflict (%)", scale: "linear" },
    y: { label: "ms", scale: "linear" },
    series: merged(
      surveys.map(lineOf).map((line) => ({
        name: line.name,
        points: percentages.map((x) => ({ x, y: meanMsAt(line, x) })),
      })),
    ),
  })),
  notes: [
    ...crossings(surveys),
    "Clients that all sit beside the leader would favour the logs, because no command would have to be forwarded. " +
    "Conflicts among three or more commands are not measured.",
  ],
})
