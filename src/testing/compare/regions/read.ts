/**
 * Reads a table of round trips between regions. It guesses nothing about a figure: it names each doubt.
 *
 * @module
 */
import { Array, Effect, Result, Schema } from "effect"
import { at } from "../at.ts"
import { mean } from "../report/mean.ts"
import { isBlank, isFigure, type Mark, markIn, readFigure } from "./figure.ts"
import { type Cell, findSheet, keyIn, placeOf, regionIn, type Sheet } from "./Sheet.ts"
import { problemWithCount, type Topology } from "./Topology.ts"

const mostShown = 10

/** A file is not a table of round trips, or leaves a doubt. Each problem names its place and its cure. */
export class InvalidRegions extends Schema.TaggedError<InvalidRegions>()("InvalidRegions", {
  file: Schema.String,
  problems: Schema.Array(Schema.String),
}) {
  override get message(): string {
    const { file, problems } = this
    if (problems.length === 1) return `cannot read the regions in ${file}: ${problems.join()}`
    const more = problems.length > mostShown ? [`and ${problems.length - mostShown} more`] : []
    return [`cannot read the regions in ${file}:`, ...problems.slice(0, mostShown), ...more].join("\n    ")
  }
}

/** A region, with the cells that name its row and its column. */
interface Region {
  readonly name: string
  readonly row: Cell | undefined
  readonly column: Cell | undefined
}

/** A cell from one region to another. */
interface Entry {
  readonly from: Region
  readonly to: Region
  readonly cell: Cell
}

type Problems = Generator<string, void>

const rowNames = ({ rows }: Sheet): ReadonlyArray<Cell> => rows.flatMap(({ name }) => name ?? [])

/** A triangle may lack its empty row and its empty column. So the first region is the one that the other side lacks. */
const regionsOf = (sheet: Sheet): ReadonlyArray<Region> => {
  const [down, across] = [rowNames(sheet), sheet.header]
  const find = (cells: ReadonlyArray<Cell>, key: string) => cells.find((cell) => keyIn(cell) === key)
  const isUpper = down.slice(0, 1).some((first) => find(across, keyIn(first)) === undefined)
  return [...Map.groupBy(isUpper ? [...down, ...across] : [...across, ...down], keyIn)].map(
    ([key, cells]) => ({ name: regionIn(at(cells, 0)), row: find(down, key), column: find(across, key) }),
  )
}

function* problemsOfLayout(sheet: Sheet): Problems {
  const { delimiter, header, rows, title } = sheet
  const unit = title.find(({ text }) => /[µμ]s\b|\b(micro|nano)?seconds\b|\((s|us|ns)\)/i.test(text))
  if (unit !== undefined) yield `${placeOf(unit)}: "${unit.text}" names another unit. Write the round trips in ms`
  for (const names of [header, rowNames(sheet)]) {
    for (const [first, second] of Map.groupBy(names, keyIn).values()) {
      if (first === undefined || second === undefined) continue
      yield `${placeOf(second)}: "${second.text}" is named twice, first in ${placeOf(first)}. Remove or rename one`
    }
  }
  for (const { cells, name } of rows) {
    if (name === undefined || (isFigure(name.text) && header.every((cell) => keyIn(cell) !== keyIn(name)))) {
      yield `row ${(name ?? at(cells, 0)).row + 1} names no region. Name it in its first cell, or remove the row`
    }
    const stray = cells.find(({ column, text }) => !isBlank(text) && header.every((name) => name.column !== column))
    if (stray === undefined) continue
    const cure = delimiter === "," ? 'Remove it, or put a decimal comma in quotes: "80,5"' : "Remove it, or name one"
    yield `${placeOf(stray)}: "${stray.text}" stands under no region. ${cure}`
  }
}

const entriesOf = ({ rows }: Sheet, regions: ReadonlyArray<Region>): ReadonlyArray<Entry> =>
  rows.flatMap(({ cells, name }) =>
    cells.filter(({ text }) => !isBlank(text)).map((cell) => ({
      from: at(regions, regions.findIndex(({ row }) => row === name)),
      to: at(regions, regions.findIndex(({ column }) => column?.column === cell.column)),
      cell,
    }))
  )

/** Only the first and the last region of a triangle may lack a side. Any other is a sum, a remark or a misspelling. */
function* problemsOfNames(regions: ReadonlyArray<Region>, entries: ReadonlyArray<Entry>): Problems {
  const sides = new Set(entries.map(({ from, to }) => Math.sign(regions.indexOf(from) - regions.indexOf(to))))
  const isTriangle = !(sides.has(1) && sides.has(-1))
  for (const [index, { column, name, row }] of regions.entries()) {
    const [cell, ...other] = [row, column].filter((cell) => cell !== undefined)
    if (cell === undefined || other.length > 0) continue
    if (isTriangle && (index === 0 || index === regions.length - 1)) continue
    const [has, lacks] = row === undefined ? ["column", "row"] : ["row", "column"]
    yield `${placeOf(cell)}: "${name}" has a ${has} but no ${lacks}. Spell it the same in both, or remove the ${has}`
  }
}

const summaries = [
  "average|avg|mean|median|min|minimum|max|maximum|sum|total|overall|std|stdev|p\\d\\d",
  "mittelwert|durchschnitt|summe|gesamt|moyenne|somme|promedio|m[eé]dia|suma|totale|平均|合計|合计",
]
const summary = new RegExp(`^(grand|row|column)?(${summaries.join("|")})[.:]?(rtt|latency|roundtrip|ms)?$`)

/** A row and a column of averages look just like a region. Only their name tells them apart. */
function* problemsOfSummaries(regions: ReadonlyArray<Region>): Problems {
  for (const { column, name, row } of regions) {
    const cell = column ?? row
    if (cell === undefined || !summary.test(keyIn(cell))) continue
    yield `${placeOf(cell)}: "${name}" sums up other cells. Remove its row and column, or rename it if it is a region`
  }
}

/** The mark that the cells agree on. Without any, commas between the cells speak for a decimal point. */
const markOf = ({ delimiter }: Sheet, entries: ReadonlyArray<Entry>): Mark | undefined => {
  const marks = [...new Set(entries.flatMap(({ cell }) => markIn(cell.text) ?? []))]
  return marks.length > 1 ? undefined : marks[0] ?? (delimiter === "," ? "." : undefined)
}

/** An entry with its milliseconds. */
interface Figure extends Entry {
  readonly ms: number
}

const describe = ({ cell, from, to }: Entry): string => `${placeOf(cell)} (${from.name} to ${to.name})`

/** Two measurements of one round trip may differ by a quarter, or by a millisecond. */
const agree = (one: number, other: number): boolean => Math.abs(one - other) <= Math.max(1, Math.min(one, other) / 4)

/** The figures for a pair, in both directions. */
const between = (figures: ReadonlyArray<Figure>, one: Region, other: Region): ReadonlyArray<Figure> =>
  figures.filter(({ from, to }) => (from === one && to === other) || (from === other && to === one))

function* problemsOfPair(figures: ReadonlyArray<Figure>, one: Region, other: Region): Problems {
  const [there, back] = between(figures, one, other)
  if (there === undefined) {
    const [row, column] = one.row && other.column ? [one.row, other.column] : [other.row, one.column]
    const place = row && column ? `${placeOf({ ...row, column: column.column })}: ` : ""
    yield `${place}the round trip between ${one.name} and ${other.name} is missing. Fill it in, in either direction`
  } else if (there.ms === 0 || back?.ms === 0) {
    yield `${describe(back?.ms === 0 ? back : there)}: a round trip cannot take 0 ms. Correct it, or leave it empty`
  } else if (back !== undefined && !agree(there.ms, back.ms)) {
    yield `${describe(there)} says ${there.ms} ms, but ${
      describe(back)
    } says ${back.ms} ms. Correct one, or leave it empty`
  }
}

function* problemsOfFigures(regions: ReadonlyArray<Region>, figures: ReadonlyArray<Figure>): Problems {
  for (const [index, region] of regions.entries()) {
    // A round trip within a region is ignored. But a long one shows that the row has slipped.
    const [own] = between(figures, region, region)
    const outward = figures.filter(({ from, ms, to }) => ms > 0 && (from === region) !== (to === region))
    if (own !== undefined && outward.some(({ ms }) => ms < own.ms)) {
      yield `${describe(own)}: ${own.ms} ms is longer than the way to another region. Check the row, and write 0 here`
    }
    for (const other of regions.slice(index + 1)) yield* problemsOfPair(figures, region, other)
  }
}

/**
 * Reads the bytes of a CSV file with regions across and down, and round trips in milliseconds. It takes commas,
 * semicolons or tabs, decimal commas, "ms" after figures, a title above the header, and one triangle only. Errors and
 * reports name the table as `file`.
 */
export const readRegions: (bytes: Uint8Array, file?: string) => Effect.Effect<Topology, InvalidRegions> = Effect
  .fnUntraced(function* (bytes, file = "the table") {
    const refuse = (...problems: ReadonlyArray<string>) => new InvalidRegions({ file, problems })
    const check = (found: Iterable<string>) => {
      const problems = [...found]
      return problems.length === 0 ? Effect.void : Effect.fail(refuse(...problems))
    }
    const sheet = yield* Effect.mapError(Effect.fromResult(findSheet(bytes)), (problem) => refuse(problem))
    yield* check(problemsOfLayout(sheet))
    const regions = regionsOf(sheet)
    const problem = problemWithCount(regions.length)
    if (problem !== undefined) return yield* refuse(problem)
    const entries = entriesOf(sheet, regions)
    yield* check(problemsOfNames(regions, entries))
    yield* check(problemsOfSummaries(regions))

    const mark = markOf(sheet, entries)
    const read = entries.map((entry) =>
      Result.mapBoth(readFigure(entry.cell.text, mark), {
        onSuccess: (ms): Figure => ({ ...entry, ms }),
        onFailure: (problem) => `${describe(entry)}: ${problem}`,
      })
    )
    yield* check(Array.getFailures(read))
    const figures = Array.getSuccesses(read)
    yield* check(problemsOfFigures(regions, figures))
    return {
      name: `${regions.length} regions`,
      source: `Round trips from ${file}. Where it has both directions of a pair, their mean counts.`,
      regions: regions.map(({ name }) => name),
      roundTripMs: regions.map((from) =>
        regions.map((to) => from === to ? 0 : mean(between(figures, from, to).map(({ ms }) => ms)))
      ),
    }
  })
