/**
 * The distribution of gaps, as cells of a table.
 *
 * @module
 */
import type { Cell, Column } from "../../src/testing/compare/report/Report.ts"

/** The columns that `cells` fills. */
export const columns: ReadonlyArray<Column> = [
  { title: "times" },
  ...["shortest", "p50", "p99", "longest"].map((title) => ({ title, unit: "ms", digits: 1 })),
]

/** The number of gaps, and their distribution. */
export const cells = (gapsMs: ReadonlyArray<number>): ReadonlyArray<Cell> => {
  const sorted = [...gapsMs].sort((a, b) => a - b)
  const at = (share: number) => sorted[Math.floor(share * (sorted.length - 1))] ?? null
  return [sorted.length, at(0), at(0.5), at(0.99), at(1)]
}
