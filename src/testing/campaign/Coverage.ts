/**
 * Counts which situations and faults a campaign has reached, and what it has judged.
 *
 * @module
 */
import { Record, Schema } from "effect"
import { counted } from "../../internal/counted.ts"
import { isIdle } from "../faults/Schedule.ts"
import { clusterSituations } from "./claims.ts"
import type { Subject } from "./Subject.ts"
import { formatJudged, type Verdict } from "./Verdict.ts"

/** How often something occurred, and on how many days. */
export const Count = Schema.Struct({ times: Schema.Natural, days: Schema.Natural })
export type Count = typeof Count.Type

const counts = Schema.Record(Schema.String, Count)

/** What a guided search has reached. */
export const Searched = Schema.Struct({
  smallDays: Schema.Natural,
  variedDays: Schema.Natural,
  /** The number of abstract states. */
  states: Schema.Natural,
  /** How many of them were first reached in the last tenth of the days. */
  lateStates: Schema.Natural,
})
export type Searched = typeof Searched.Type

/** What occurred on the days of a subject. */
export const Coverage = Schema.Struct({
  subject: Schema.String,
  days: Schema.Natural,
  /** The situations that the subject declares, including those that never occurred. */
  situations: counts,
  /** The number of strikes, by kind of fault. */
  faults: counts,
  /** What the days have judged, and what none of them has. */
  judged: Schema.optionalKey(counts),
  searched: Schema.optionalKey(Searched),
})
export type Coverage = typeof Coverage.Type

const nothing: Count = { times: 0, days: 0 }

/** The coverage before the first day. */
export const none = ({ name, situations }: Subject): Coverage => ({
  subject: name,
  days: 0,
  situations: Object.fromEntries(situations.map((situation) => [situation, nothing])),
  faults: {},
})

const plus = (
  counts: { readonly [name: string]: Count },
  seen: { readonly [name: string]: number },
): { readonly [name: string]: Count } => {
  const sum = new Map(Object.entries(counts))
  for (const [name, more] of Object.entries(seen)) {
    const { days, times } = sum.get(name) ?? nothing
    sum.set(name, { times: times + more, days: days + (more > 0 ? 1 : 0) })
  }
  return Object.fromEntries(sum)
}

/** Adds one more day. */
export const add = (coverage: Coverage, { judged, schedule, situations }: Verdict): Coverage => {
  const tags = Map.groupBy(schedule.strikes.filter((strike) => !isIdle(strike)), ({ fault }) => fault._tag)
  const struck = Object.fromEntries(Array.from(tags, ([tag, strikes]) => [tag, strikes.length]))
  return {
    ...coverage,
    days: coverage.days + 1,
    situations: plus(coverage.situations, situations),
    faults: plus(coverage.faults, struck),
    ...judged && { judged: plus(coverage.judged ?? {}, judged) },
  }
}

/** The declared situations that never occurred. */
export const missed = ({ situations }: Coverage): ReadonlyArray<string> =>
  Object.entries(situations).filter(([, { times }]) => times === 0).map(([name]) => name)

/** What no day has judged. */
export const unjudged = ({ judged = {} }: Coverage): ReadonlyArray<string> =>
  Object.keys(Record.filter(judged, ({ times }) => times === 0))

const line = (name: string, { days, times }: Count): string =>
  times === 0 ? `  NEVER  ${name}` : `  ${name}: ${counted(times, "time")}, on ${counted(days, "day")}`

const formatSearched = ({ lateStates, smallDays, states, variedDays }: Searched): ReadonlyArray<string> => [
  `  ${counted(smallDays, "small day")}, and ${counted(variedDays, "variation")} of those that reached a rare state`,
  `  ${counted(states, "abstract state")}; the last tenth of the days added ` +
  (lateStates === 0 ? "none" : `${lateStates}, so a longer search may reach more`),
]

const formatWith = (coverage: Coverage, ofCluster: ReadonlyArray<string>): string => {
  const { days, faults, judged = {}, situations, subject } = coverage
  if (days === 0) return `${subject}: 0 days`
  const reached = Object.entries(situations).sort(([, a], [, b]) => b.days - a.days || b.times - a.times)
  const struck = Object.entries(faults).map(([kind, { times }]) => `${kind} ${times}`).sort()
  const never = missed(coverage).length
  return [
    `${subject}: ${counted(days, "day")}`,
    ...coverage.searched === undefined ? [] : formatSearched(coverage.searched),
    ...ofCluster,
    ...reached.map(([name, count]) => line(name, count)),
    ...(never === 0 ? [] : [`  ${never} of the declared situations ${never === 1 ? "was" : "were"} never reached`]),
    `  faults: ${struck.join(", ") || "none"}`,
    ...formatJudged(Record.map(judged, ({ times }) => times)),
  ].join("\n")
}

/** Formats the coverage, one line for each situation. Situations that never occurred come last, marked NEVER. */
export const format = (coverage: Coverage): string => formatWith(coverage, [])

/** Formats the coverage for the author of a service. It only names the situations of the cluster under the service. */
export const formatForService = (coverage: Coverage): string => {
  const { situations } = coverage
  const list = (verb: string, isListed: (count: Count) => boolean) => {
    const names = Object.keys(
      Record.filter(situations, (count, name) => clusterSituations.has(name) && isListed(count)),
    )
    return names.length === 0 ? [] : [`  the cluster ${verb}: ${names.join("; ")}`]
  }
  return formatWith({ ...coverage, situations: Record.filter(situations, (_, name) => !clusterSituations.has(name)) }, [
    ...list("reached", ({ times }) => times > 0),
    ...list("did not reach", ({ times }) => times === 0),
  ])
}
