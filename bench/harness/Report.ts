/**
 * The results of a run as data. They are written as JSON, printed as tables and drawn as plots.
 *
 * @module
 */
import { Schema } from "effect"

/** Raise it when the shape below changes so that an older program would misread the JSON. */
export const formatVersion = 1

/** A column. All its cells are in `unit`. `digits` sets the number of decimals; by default, it depends on each figure. */
export const Column = Schema.Struct({
  title: Schema.String,
  unit: Schema.optionalKey(Schema.String),
  digits: Schema.optionalKey(Schema.Natural),
})
export type Column = typeof Column.Type

/** A label, a figure in the unit of its column, or `null` if nothing was measured. */
export const Cell = Schema.Union([Schema.String, Schema.Finite, Schema.Null])
export type Cell = typeof Cell.Type

/** Rows and columns. Each row has one cell per column. */
export const Table = Schema.Struct({
  columns: Schema.Array(Column),
  rows: Schema.Array(Schema.Array(Cell)),
}).check(
  Schema.makeFilter(({ columns, rows }) => rows.every((row) => row.length === columns.length), {
    expected: "a table whose rows have one cell per column",
  }),
)
export type Table = typeof Table.Type

/** An axis. On a `category` axis, the `x` of the points are labels, in order of appearance. */
export const Axis = Schema.Struct({
  label: Schema.String,
  scale: Schema.Literals(["category", "linear", "log2", "log10"]),
})
export type Axis = typeof Axis.Type

/** A named series of points, with at most one per `x`. */
export const Series = Schema.Struct({
  name: Schema.String,
  points: Schema.Array(Schema.Struct({ x: Schema.Union([Schema.Finite, Schema.String]), y: Schema.Finite })),
})
export type Series = typeof Series.Type

/** A plot. Bars need a category axis and start at zero. Lines take any axes. */
export const Plot = Schema.Struct({
  kind: Schema.Literals(["bars", "lines"]),
  title: Schema.String,
  x: Axis,
  y: Axis,
  series: Schema.Array(Series),
})
export type Plot = typeof Plot.Type

/** A table, with the text that explains it. */
export const Section = Schema.Struct({
  title: Schema.String,
  /** Explains the figures: the quantity, real or virtual time, the number of samples, and the statistic. */
  measured: Schema.String,
  table: Table,
  plots: Schema.optionalKey(Schema.Array(Plot)),
  notes: Schema.optionalKey(Schema.Array(Schema.String)),
})
export type Section = typeof Section.Type

/** The results of a suite. */
export const SuiteReport = Schema.Struct({
  sections: Schema.Array(Section),
  notes: Schema.optionalKey(Schema.Array(Schema.String)),
})
export type SuiteReport = typeof SuiteReport.Type

const Described = { name: Schema.String, title: Schema.String, description: Schema.String, elapsedMs: Schema.Finite }

/** The outcome of a suite: its report, or the cause of its failure. */
export const SuiteResult = Schema.Union([
  Schema.TaggedStruct("Completed", { ...Described, report: SuiteReport }),
  Schema.TaggedStruct("Failed", { ...Described, cause: Schema.String }),
])
export type SuiteResult = typeof SuiteResult.Type

/** The machine of a run. Memory is in GiB (2^30 bytes), and cores are logical. */
export const Machine = Schema.Struct({
  cpu: Schema.String,
  cores: Schema.Natural,
  memoryGiB: Schema.Finite,
  os: Schema.String,
  /** The version of the runtime, which is either Deno or Node. */
  deno: Schema.optionalKey(Schema.String),
  node: Schema.optionalKey(Schema.String),
  v8: Schema.String,
  effect: Schema.String,
})
export type Machine = typeof Machine.Type

/** One run of the bench. `quick` figures come from short measurements and are noisier. */
export const BenchReport = Schema.Struct({
  formatVersion: Schema.Literal(formatVersion),
  startedAt: Schema.DateTimeUtcFromString,
  quick: Schema.Boolean,
  /** The only protocol that was measured, if the run chose one. */
  protocol: Schema.optionalKey(Schema.String),
  machine: Machine,
  suites: Schema.Array(SuiteResult),
})
export type BenchReport = typeof BenchReport.Type

/** A run as the text of the JSON file. */
export const BenchReportJson = Schema.fromJsonString(BenchReport)
