/**
 * The results of a run and its machine, as data. They are written as JSON, printed as tables and drawn as plots.
 *
 * @module
 */
import { arch, cpus, platform, release, totalmem } from "node:os"
import process from "node:process"
import { Effect, Schema } from "effect"
import effectPackage from "effect/package.json" with { type: "json" }

/** Raise it when the shape below changes so that an older program would misread the JSON. */
export const formatVersion = 1

const Column = Schema.Struct({
  title: Schema.String,
  unit: Schema.optionalKey(Schema.String),
  /** The number of decimals. By default, it depends on each figure. */
  digits: Schema.optionalKey(Schema.Natural),
})
/** A column. All its cells are in `unit`. */
export type Column = typeof Column.Type

/** A label, a figure in the unit of its column, or `null` if nothing was measured. */
export type Cell = string | number | null

/** Rows and columns. Each row has one cell per column. */
export const Table = Schema.Struct({
  columns: Schema.Array(Column),
  rows: Schema.Array(Schema.Array(Schema.Union([Schema.String, Schema.Finite, Schema.Null]))),
}).check(
  Schema.makeFilter(({ columns, rows }) => rows.every((row) => row.length === columns.length), {
    expected: "a table whose rows have one cell per column",
  }),
)
export type Table = typeof Table.Type

const Axis = Schema.Struct({
  label: Schema.String,
  scale: Schema.Literals(["category", "linear", "log2", "log10"]),
})
/** An axis. On a `category` axis, the `x` of the points are labels, in order of appearance. */
export type Axis = typeof Axis.Type

const Series = Schema.Struct({
  name: Schema.String,
  /** The name whose colour it has in all plots of its suite. Default: its own. */
  colorOf: Schema.optionalKey(Schema.String),
  points: Schema.Array(Schema.Struct({ x: Schema.Union([Schema.Finite, Schema.String]), y: Schema.Finite })),
})
/** A named series of points, with at most one per `x`. */
export type Series = typeof Series.Type

const Plot = Schema.Struct({
  kind: Schema.Literals(["bars", "lines"]),
  title: Schema.String,
  x: Axis,
  y: Axis,
  series: Schema.Array(Series),
})
/** A plot. Bars need a category axis and start at zero. Lines take any axes. */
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

const Safety = Schema.Struct({
  /** The protocol's name in the tables and plots. */
  protocol: Schema.String,
  /** `"checked"`: it is ready-made and unchanged. `"unsafe"`: its quorums do not meet. Any other is `"unchecked"`. */
  verdict: Schema.Literals(["checked", "unchecked", "unsafe"]),
  reason: Schema.String,
  /** The commands that check it. */
  commands: Schema.Array(Schema.String),
})
/** What is known about the safety of a protocol. */
export type Safety = typeof Safety.Type

export const SuiteReport = Schema.Struct({
  safety: Schema.optionalKey(Schema.Array(Safety)),
  sections: Schema.Array(Section),
  notes: Schema.optionalKey(Schema.Array(Schema.String)),
})
export type SuiteReport = typeof SuiteReport.Type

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

/** The machine of this process. It needs `--allow-sys=cpus,osRelease,systemMemoryInfo`. */
export const currentMachine: Effect.Effect<Machine> = Effect.sync(() => {
  const processors = cpus()
  const { deno, node, v8 } = process.versions
  return {
    cpu: processors[0]?.model ?? "unknown",
    cores: processors.length,
    memoryGiB: Math.round(totalmem() / 2 ** 30 * 10) / 10,
    os: `${platform()} ${release()} ${arch()}`,
    ...deno === undefined ? { node } : { deno },
    v8,
    effect: effectPackage.version,
  }
})

const Described = { name: Schema.String, title: Schema.String, description: Schema.String, elapsedMs: Schema.Finite }

/** The outcome of a suite: its report, or the cause of its failure. */
export const SuiteResult = Schema.Union([
  Schema.TaggedStruct("Completed", { ...Described, report: SuiteReport }),
  Schema.TaggedStruct("Failed", { ...Described, cause: Schema.String }),
])
export type SuiteResult = typeof SuiteResult.Type

/** One run of the bench. `quick` figures come from short measurements and are noisier. */
export const BenchReport = Schema.Struct({
  formatVersion: Schema.Literal(formatVersion),
  startedAt: Schema.DateTimeUtcFromString,
  quick: Schema.Boolean,
  /** The only protocol that was measured, if the run chose one. */
  protocol: Schema.optionalKey(Schema.String),
  /** The commit that was measured, if the run was in a git clone. It ends in `-dirty` if `src` had changes. */
  commit: Schema.optionalKey(Schema.String),
  machine: Machine,
  suites: Schema.Array(SuiteResult),
})
export type BenchReport = typeof BenchReport.Type

/** A run as the text of the JSON file. */
export const BenchReportJson = Schema.fromJsonString(BenchReport)

// ---------------------------------------------------------------------------------------------------------------------
// Figures as text, and their averages.

/** Enough decimals for three significant digits. A whole number has no decimals. */
const digitsFor = (figure: number): number => {
  if (Number.isInteger(figure)) return 0
  const magnitude = Math.floor(Math.log10(Math.abs(figure)))
  return Math.min(6, Math.max(0, 2 - magnitude))
}

/** A number with separated thousands and `digits` decimals. By default, it has at least three significant digits. */
export const formatNumber = (figure: number, digits: number = digitsFor(figure)): string =>
  figure.toLocaleString("en-US", { minimumFractionDigits: digits, maximumFractionDigits: digits })

/** A cell as text. A dash stands for a missing figure. */
export const formatCell = (cell: Cell, column: Column): string =>
  cell === null ? "–" : typeof cell === "string" ? cell : formatNumber(cell, column.digits)

export const formatColumn = (column: Column): string =>
  column.unit === undefined ? column.title : `${column.title} (${column.unit})`

/** The cells of each row, as text. */
export const formatRows = ({ columns, rows }: Table): ReadonlyArray<ReadonlyArray<string>> =>
  rows.map((row) => columns.map((column, index) => formatCell(row[index] ?? null, column)))

/** Whether each column holds figures. These are aligned right, and labels left. */
export const isNumeric = (table: Table): ReadonlyArray<boolean> =>
  table.columns.map((_, index) => table.rows.some((row) => typeof row[index] === "number"))

/** A duration in milliseconds, or in seconds from one second on. */
export const formatElapsed = (elapsedMs: number): string =>
  elapsedMs < 1_000 ? `${formatNumber(elapsedMs)} ms` : `${formatNumber(elapsedMs / 1_000, 1)} s`

export const mean = (figures: ReadonlyArray<number>): number =>
  figures.reduce((sum, figure) => sum + figure, 0) / figures.length

/** The figure in the middle, or the higher of the two there. */
export const median = (figures: ReadonlyArray<number>): number =>
  figures.toSorted((a, b) => a - b)[figures.length >> 1] ?? NaN

export const formatMachine = ({ cores, cpu, deno, effect, memoryGiB, node, os, v8 }: Machine): string => {
  const runtime = deno === undefined ? `Node ${node}` : `Deno ${deno}`
  return `${cpu}, ${cores} cores, ${memoryGiB} GiB, ${os}; ${runtime}, V8 ${v8}, Effect ${effect}`
}
