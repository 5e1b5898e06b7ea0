/**
 * Formats the result of a run.
 *
 * @module
 */
import { counted } from "../../internal/counted.ts"
import type { Report } from "./Chaos.ts"

const list = (title: string, lines: ReadonlyArray<string>): ReadonlyArray<string> =>
  lines.map((line) => `${title}${line}`)

/** The total of some counts, and then each of them. */
const tally = (noun: string, byTag: Report["faults"]): string => {
  const counts = Object.entries(byTag).sort(([a], [b]) => a < b ? -1 : 1)
  const total = counts.reduce((sum, [, count]) => sum + count, 0)
  return `${counted(total, noun)}: ${counts.map(([tag, count]) => `${tag} ${count}`).join(", ")}`
}

/** Formats a report in a few lines. */
export const format = (report: Report): string => {
  const { changes, elections, faults, holds, nodes, operations, recoveredMs } = report
  const { seconds, seed, service, undecided, violations } = report
  return [
    `seed ${seed}: ${nodes} nodes, ${service}, ${seconds} s`,
    tally("fault", faults),
    ...changes === undefined ? [] : [tally("change", changes)],
    `${counted(elections, "election")}; ${
      counted(operations.answered, "operation")
    } answered, ${operations.refused} refused, ${operations.unknown} unknown`,
    recoveredMs === null ? "did not recover in time" : `recovered ${recoveredMs} ms after the last fault`,
    ...list("holds: ", holds),
    ...list("undecided: ", undecided),
    ...list("WRONG: ", violations),
  ].join("\n")
}
