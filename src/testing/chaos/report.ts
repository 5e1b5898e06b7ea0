/**
 * Formats the result of a run.
 *
 * @module
 */
import { counted } from "../../internal/counted.ts"
import type { Lying, Report } from "./Chaos.ts"

const list = (title: string, lines: ReadonlyArray<string>): ReadonlyArray<string> =>
  lines.map((line) => `${title}${line}`)

/** The total of some counts, and then each of them. */
const tally = (noun: string, byTag: Report["faults"]): string => {
  const counts = Object.entries(byTag).sort(([a], [b]) => a < b ? -1 : 1)
  const total = counts.reduce((sum, [, count]) => sum + count, 0)
  return `${counted(total, noun)}: ${counts.map(([tag, count]) => `${tag} ${count}`).join(", ")}`
}

const ofLying = ({ liars, lies, tolerated }: Lying): ReadonlyArray<string> => [
  `${counted(liars.length, "liar")}, whom no check judges: ${liars.join(", ")}` +
  (liars.length > tolerated ? `. This is beyond the protocol's claim: it tolerates ${tolerated || "none"}` : ""),
  `lies told: ${counted(lies.changed, "changed message")}, ${counted(lies.resent, "replay")}, ` +
  `${counted(lies.ofTwins, "message")} from twins, ${counted(lies.answers, "wrong answer")} to clients, ` +
  `${counted(lies.reads, "unconfirmed read")}`,
]

/** Formats a report in a few lines. */
export const format = (report: Report): string => {
  const { changes, clusters, elections, faults, holds, lying, nodes, operations, recoveredMs } = report
  const { seconds, seed, service, undecided, violations } = report
  return [
    `seed ${seed}: ${clusters > 1 ? `${clusters} clusters of ` : ""}${nodes} nodes, ${service}, ${seconds} s`,
    tally("fault", faults),
    ...changes === undefined ? [] : [tally("change", changes)],
    ...Object.entries({ ...report.deploys }).map(([kind, count]) => `${kind}: ${counted(count, "time")}`),
    ...lying === undefined ? [] : ofLying(lying),
    `a node became the leader ${counted(elections, "time")}; ${
      counted(operations.answered, "operation")
    } answered, ${operations.refused} refused, ${operations.unknown} unknown`,
    recoveredMs === null ? "did not recover in time" : `recovered ${recoveredMs} ms after the last fault`,
    ...list("holds: ", holds),
    ...list("undecided: ", undecided),
    ...list("WRONG: ", violations),
  ].join("\n")
}
