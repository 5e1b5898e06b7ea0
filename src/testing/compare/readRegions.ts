/**
 * Turns a table of round trips between regions into a topology. It guesses nothing about a figure: it names each doubt.
 *
 * @module
 */
import { Array, Effect, Result, Schema } from "effect"
import { checkOptions } from "../../internal/options.ts"
import { decode } from "../../internal/text.ts"
import { maxAsymmetry, maxNodes } from "./limits.ts"
import { mean } from "./report/Report.ts"
import { problemWithCount, type Topology } from "./Topology.ts"
import { markIn, powerIn, readFigure } from "./regions/figures.ts"
import { tableIn } from "./regions/find.ts"
import { problemsOfNames } from "./regions/matrix.ts"
import { pingsIn } from "./regions/pairs.ts"
import {
  type Cell,
  distinct,
  type Entry,
  keyIn,
  placeOf,
  type Problems,
  regionIn,
  sameIn,
  type Table,
} from "./regions/Table.ts"

const maxShown = 10

/** A file is not a table of round trips, or leaves a doubt. Each problem names its place and its cure. */
export class InvalidRegions extends Schema.TaggedError<InvalidRegions>()("InvalidRegions", {
  file: Schema.String,
  problems: Schema.Array(Schema.String),
}) {
  override get message(): string {
    const { file, problems } = this
    if (problems.length === 1) return `cannot read the regions in ${file}: ${problems.join()}`
    const more = problems.length > maxShown ? [`and ${problems.length - maxShown} more`] : []
    return [`cannot read the regions in ${file}:`, ...problems.slice(0, maxShown), ...more].join("\n    ")
  }
}

/** Which part of a table to read. */
export interface RegionsOptions {
  /** The regions to keep, in this order. One text may name several, with commas between them. Default: all. */
  readonly pick?: ReadonlyArray<string> | undefined
}

const check = (found: Iterable<string>): Result.Result<void, Problems> => {
  const problems = [...found]
  return problems.length === 0 ? Result.void : Result.fail(problems)
}

// ---------------------------------------------------------------------------------------------------------------------
// The regions.

const nameOf = ({ text }: Cell): string => regionIn(text)

const listed = (regions: ReadonlyArray<Cell>): string => regions.map((region) => `"${nameOf(region)}"`).join(", ")

/** The table of these regions alone. Gaps and bad figures elsewhere then do not matter. */
const picked = (table: Table, pick: ReadonlyArray<string>): Result.Result<Table, Problems> => {
  const named = (name: string) => table.regions.filter(({ key }) => key === keyIn(name))
  const names = pick.flatMap((text) => named(text).length > 0 ? [text] : text.split(","))
  const unknown = names.find((name) => named(name).length === 0)
  if (unknown !== undefined) return Result.fail([`it has no region "${unknown}". Pick among ${listed(table.regions)}`])
  const regions = names.flatMap(named)
  const twice = distinct(regions.filter((region, index) => regions.indexOf(region) < index))
  if (twice.length > 0) return Result.fail([`one node runs in each region, so pick ${listed(twice)} only once`])
  const entries = table.entries.filter(({ from, to }) => sameIn(regions, from) && sameIn(regions, to))
  return Result.succeed({ ...table, regions, entries })
}

function* problemsOfCount({ regions }: Table): Generator<string> {
  const problem = problemWithCount(regions.length)
  if (problem === undefined) return
  yield regions.length > maxNodes ? `${problem}. Choose some with --pick A,B,C, among ${listed(regions)}` : problem
}

const summaries = [
  "average|avg|mean|median|min|minimum|max|maximum|sum|total|overall|std|stdev|p\\d\\d",
  "mittelwert|durchschnitt|summe|gesamt|moyenne|somme|promedio|m[eé]dia|suma|totale|平均|合計|合计",
]
const summary = new RegExp(`^(grand|row|column)?(${summaries.join("|")})[.:]?(rtt|latency|roundtrip|ms)?$`)

/** A row and a column of averages look just like a region. Only their name tells them apart. */
const problemsOfSummaries = ({ regions }: Table): Problems =>
  regions.filter(({ key }) => summary.test(key)).map((cell) =>
    `${placeOf(cell)}: "${nameOf(cell)}" sums up other cells. Remove its row and column, or rename it if it is a region`
  )

// ---------------------------------------------------------------------------------------------------------------------
// The figures.

interface Figure extends Entry {
  readonly ms: number
}

type Figures = ReadonlyArray<Figure>

const describe = ({ cell, from, to }: Entry): string => `${placeOf(cell)} (${nameOf(from)} to ${nameOf(to)})`

const otherUnit =
  /[µμ]s\b|(?<!\d )\b(micro|nano)?seconds\b|[([](s|us|ns)[)\]]|(rtt|latency|ping|avg|mean|time)_[un]?s(ec(ond)?s?)?$/i

/** A figure without a unit is in milliseconds, unless the title or another figure casts doubt on that. */
function* problemsOfUnits({ entries, title }: Table): Generator<string> {
  const cells = entries.filter(({ from, to }) => from.key !== to.key).map(({ cell }) => cell)
  if (cells.every(({ text }) => powerIn(text) !== undefined || Number(text) === 0)) return
  const other = title.find(({ text }) => otherUnit.test(text)) ?? cells.find(({ text }) => (powerIn(text) ?? 0) !== 0)
  if (other === undefined) return
  yield `${placeOf(other)}: "${other.text}" names another unit. Write the round trips in ms, or each with its unit`
}

const figuresOf = ({ entries, mark: presumed }: Table): Result.Result<Figures, Problems> => {
  const marks = [...new Set(entries.flatMap(({ cell }) => markIn(cell.text) ?? []))]
  const mark = marks.length > 1 ? undefined : marks[0] ?? presumed
  const read = entries.map((entry) =>
    Result.mapBoth(readFigure(entry.cell.text, mark), {
      onSuccess: (ms): Figure => ({ ...entry, ms }),
      onFailure: (problem) => `${describe(entry)}: ${problem}`,
    })
  )
  return Result.map(check(Array.getFailures(read)), () => Array.getSuccesses(read))
}

/** Programs fill the other half of a triangle with zeros. A single zero is more likely a mistake. */
const withoutPadding = (figures: Figures): Figures => {
  const outward = figures.filter(({ from, to }) => from.key !== to.key)
  const zeros = outward.filter(({ ms }) => ms === 0).length
  return zeros > 1 && 2 * zeros === outward.length ? figures.filter(({ ms }) => ms > 0) : figures
}

// ---------------------------------------------------------------------------------------------------------------------
// The pairs.

const directed = (figures: Figures, one: Cell, other: Cell): Figures =>
  figures.filter(({ from, to }) => from.key === one.key && to.key === other.key)

/** The figure for each direction of a pair that has one. */
const between = (figures: Figures, one: Cell, other: Cell): Figures =>
  [directed(figures, one, other), directed(figures, other, one)].flatMap((all) => all.slice(0, 1))

const pairsOf = ({ regions }: Table): ReadonlyArray<readonly [Cell, Cell]> =>
  regions.flatMap((one, index) => regions.slice(index + 1).map((other) => [one, other] as const))

/** Where a matrix has its cell from one region to another. */
const placeBetween = ({ sides }: Table, from: Cell, to: Cell): string | undefined => {
  const [row, column] = [sides && sameIn(sides.down, from), sides && sameIn(sides.across, to)]
  return row && column && `${placeOf({ ...row, column: column.column })}: `
}

const contradiction = (one: Figure, other: Figure): string =>
  `${describe(one)} says ${one.ms} ms, but ${describe(other)} says ${other.ms} ms. Correct one, or leave it empty`

function* problemsOfPair(table: Table, figures: Figures, one: Cell, other: Cell): Generator<string> {
  const both = between(figures, one, other)
  const [there, back] = both
  if (there === undefined) {
    const place = placeBetween(table, one, other) ?? placeBetween(table, other, one) ?? ""
    const pair = `${nameOf(one)} and ${nameOf(other)}`
    yield `${place}the round trip between ${pair} is missing. Fill it in, or --pick other regions`
  } else if (there.ms === 0 || back?.ms === 0) {
    yield `${describe(back?.ms === 0 ? back : there)}: a round trip cannot take 0 ms. Correct it, or leave it empty`
  } else if (back !== undefined) {
    const [least, most] = [Math.min(there.ms, back.ms), Math.max(there.ms, back.ms)]
    if (most > Math.max(least + 1, least * maxAsymmetry)) yield contradiction(there, back)
  }
  for (const first of both) {
    const rival = directed(figures, first.from, first.to).find(({ ms }) => ms !== first.ms)
    if (rival !== undefined) yield contradiction(first, rival)
  }
}

function* problemsOfFigures(table: Table, figures: Figures): Generator<string> {
  // A round trip within a region is ignored. But in a matrix, a long one shows that the row has slipped.
  for (const region of table.sides === undefined ? [] : table.regions) {
    const [own] = directed(figures, region, region)
    const outward = figures.filter(({ from, ms, to }) =>
      ms > 0 && (from.key === region.key) !== (to.key === region.key)
    )
    if (own !== undefined && outward.some(({ ms }) => ms < own.ms)) {
      yield `${describe(own)}: ${own.ms} ms is longer than the way to another region. Check the row, and write 0 here`
    }
  }
  for (const [one, other] of pairsOf(table)) yield* problemsOfPair(table, figures, one, other)
}

/** Tells the reader of the report what the means hide. */
const largestDifference = (table: Table, figures: Figures): string => {
  const [widest] = pairsOf(table).flatMap(([one, other]) => {
    const [there, back] = between(figures, one, other)
    return there && back && there.ms !== back.ms ? [{ there, back, ms: Math.abs(there.ms - back.ms) }] : []
  }).sort((a, b) => b.ms - a.ms)
  if (widest === undefined) return ""
  const { back, there } = widest
  const way = `from ${nameOf(there.from)} to ${nameOf(there.to)}`
  return ` They differ most ${way}: ${there.ms} ms, and ${back.ms} ms the other way.`
}

// ---------------------------------------------------------------------------------------------------------------------
// The files.

const topologyOf = (
  found: Result.Result<Table, Problems>,
  file: string,
  { pick = [] }: RegionsOptions,
): Effect.Effect<Topology, InvalidRegions> =>
  Result.gen(function* () {
    const whole = yield* found
    const table = pick.length === 0 ? whole : yield* picked(whole, pick)
    yield* check(problemsOfCount(table))
    if (table === whole) yield* check(problemsOfNames(table))
    yield* check(problemsOfSummaries(table))
    const figures = withoutPadding(yield* figuresOf(table))
    yield* check(problemsOfUnits(table))
    yield* check(problemsOfFigures(table, figures))
    const { regions } = table
    return {
      name: `${regions.length} regions`,
      source: `Round trips from ${file}. Where it has both directions of a pair, their mean counts.` +
        largestDifference(table, figures),
      regions: regions.map(nameOf),
      roundTripMs: regions.map((from) =>
        regions.map((to) => from === to ? 0 : mean(between(figures, from, to).map(({ ms }) => ms)))
      ),
    }
  }).pipe(Effect.fromResult, Effect.mapError((problems) => new InvalidRegions({ file, problems })))

/** Excel on Windows saves plain CSV in Windows-1252. Another code page would only garble names, never figures. */
const textOf = (bytes: Uint8Array): string => {
  const { garbledLine, text } = decode(bytes)
  return garbledLine === undefined ? text : new TextDecoder("windows-1252").decode(bytes).replace(/\r\n?/g, "\n")
}

/**
 * Reads round trips from the bytes of a file. Errors and reports name the table as `file`.
 *
 * - A matrix has regions across and down. One triangle is enough, and the other may be empty or all zeros. The diagonal is
 *   ignored.
 * - A list of pairs has rows such as `Dublin,Ohio,80`. With more columns, call the regions `from` and `to`. The figure is
 *   `avg`, else `median`, else `rtt`.
 * - A matrix or list may be CSV (commas, semicolons or tabs), Markdown, or columns between spaces, in UTF-8, UTF-16 or
 *   Windows-1252.
 * - All tables of a Markdown page count as one. Between spaces, a name with a space needs quotes, or two spaces between all
 *   columns.
 * - Figures are in milliseconds, unless each has a unit (`s`, `ms`, `µs`, `us`, `ns`). They may have a decimal comma. An
 *   empty cell, a dash or `n/a` counts as missing.
 * - There may be a title above the header, and remarks below the table or in a column of their own.
 * - **If a pair has both directions, their mean counts,** and a message takes half of it either way. The report names the
 *   pair that differs most.
 *
 * Round trips must be positive and at most ten seconds. Two directions may differ by a factor of five or a millisecond,
 * whichever is more. It refuses missing pairs, two figures for one direction, rows of averages or totals, and ambiguous
 * figures such as `1,234`. It names the cell to fix.
 */
export const readRegions = (
  bytes: Uint8Array,
  file: string = "the table",
  options: RegionsOptions = {},
): Effect.Effect<Topology, InvalidRegions> =>
  Effect.suspend(() => {
    checkOptions("Compare.readRegions", options, { pick: "array" })
    return topologyOf(tableIn(textOf(bytes)), file, options)
  })

/**
 * Reads round trips from a directory with a file `REGION.dat` per region. Its lines are `min/avg/max/mdev:REGION`, as in
 * fantoch, and the average counts.
 */
export const readPings = (
  files: ReadonlyArray<readonly [name: string, bytes: Uint8Array]>,
  directory: string,
  options: RegionsOptions,
): Effect.Effect<Topology, InvalidRegions> =>
  topologyOf(pingsIn(files.map(([name, bytes]) => [name, textOf(bytes)])), directory, options)
