/**
 * A table of operations and their costs in nanoseconds.
 *
 * @module
 */
import type { Cell, Table } from "../../src/testing/compare/report/Report.ts"
import type { Measurement } from "../harness/measure.ts"

/** A named cost. */
export type Cost = readonly [name: string, measurement: Measurement]

/** The median, minimum and maximum of the rounds per operation, and the ratio of the median to that of the first row. */
export const costTable = (title: string, costs: ReadonlyArray<Cost>): Table => {
  const [, first] = costs[0] ?? []
  const rowOf = ([name, { maxNanos, medianNanos, minNanos }]: Cost): ReadonlyArray<Cell> => [
    name,
    medianNanos,
    minNanos,
    maxNanos,
    first === undefined ? null : medianNanos / first.medianNanos,
  ]
  return {
    columns: [
      { title },
      ...["median", "minimum", "maximum"].map((statistic) => ({ title: statistic, unit: "ns", digits: 0 })),
      { title: "ratio", digits: 2 },
    ],
    rows: costs.map(rowOf),
  }
}
