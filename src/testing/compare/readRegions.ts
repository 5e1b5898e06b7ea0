/**
 * Reads a table of round trips between regions. It guesses nothing about a figure: it names each doubt.
 *
 * @module
 */
import { CsvError, parse } from "csv-parse/sync"
import { Array, Effect, Predicate, Result, Schema } from "effect"
import { ambiguous, letters, type Mark } from "../../internal/spreadsheet.ts"
import { decode } from "../../internal/text.ts"
import { at } from "./at.ts"
import { maxHeaderRow, maxRoundTripMs, minRoundTripMs } from "./limits.ts"
import { mean } from "./report/Report.ts"
import { keyOf, problemWithCount, type Topology } from "./Topology.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Reads a round trip from a cell, as people write it in many countries.

const blank = /^([-–—x×.]*|n\/?a|#n\/a)$/i
const figure = /^'?([-−+]?)\s*(\d+[.,]?\d*|[.,]\d+)(e[-+]?\d+)?\s*(?:ms|msec|milliseconds)?$/i

/** Whether a cell says that it has no figure. */
const isBlank = (text: string): boolean => blank.test(text)

/** Whether a cell looks like a figure. */
const isFigure = (text: string): boolean => figure.test(text)

/** The decimal mark that a cell shows beyond doubt. */
const markIn = (text: string): Mark | undefined => {
  const digits = figure.exec(text)?.[2]
  if (digits === undefined || ambiguous.test(digits)) return undefined
  return digits.includes(",") ? "," : digits.includes(".") ? "." : undefined
}

/** The milliseconds in a cell, or its fault with the cure. `mark` is the decimal mark of the table, if that is known. */
const readFigure = (text: string, mark: Mark | undefined): Result.Result<number, string> => {
  const [, sign, digits, exponent = ""] = figure.exec(text) ?? []
  if (digits === undefined) {
    return Result.fail(`"${text}" is not a number. Write milliseconds, such as 80.5, 1200 or 80 ms`)
  }
  if (ambiguous.test(digits) && (mark === undefined || !digits.includes(mark))) {
    const whole = digits.replace(/[.,]/, "")
    return Result.fail(`"${text}" may mean ${whole} ms or a thousandth of that. Write ${whole} or ${digits}0`)
  }
  const ms = Number(digits.replace(",", ".") + exponent)
  if (ms > 0 && (sign === "-" || sign === "−")) return Result.fail(`"${text}" is negative. Write the round trip in ms`)
  if (ms > maxRoundTripMs) {
    return Result.fail(`"${text}" is over ${maxRoundTripMs / 1000} seconds. Write the round trip in ms`)
  }
  if (ms > 0 && ms < minRoundTripMs) {
    return Result.fail(`"${text}" is under ${minRoundTripMs} ms. Write the round trip in ms`)
  }
  return Result.succeed(ms)
}

// ---------------------------------------------------------------------------------------------------------------------
// Finds the table in a file that a spreadsheet has saved: its encoding, its delimiter, its header and its rows.

/** A cell that is not empty. Rows and columns count from 0. */
interface Cell {
  readonly row: number
  readonly column: number
  readonly text: string
}

/** A row of the table. */
interface Row {
  /** The first cell. It is missing if the row begins further right than the others. */
  readonly name: Cell | undefined
  readonly cells: ReadonlyArray<Cell>
}

/** A table with regions across and down. */
interface Sheet {
  readonly delimiter: string
  /** The cells above the header, and its corner. */
  readonly title: ReadonlyArray<Cell>
  /** Each name has the column of its figures. */
  readonly header: ReadonlyArray<Cell>
  readonly rows: ReadonlyArray<Row>
}

/** The place of a cell, as a spreadsheet shows it. */
const placeOf = ({ column, row }: Cell): string => `row ${row + 1}, column ${letters(column)}`

/** The region that a cell names. A header may add the unit. */
const regionIn = ({ text }: Cell): string => text.replace(/(?<=\S) ?[([]ms[)\]]$/i, "")

/** The same for all spellings of the region that a cell names. */
const keyIn = (cell: Cell): string => keyOf(regionIn(cell))

/** The cells of a row that are not empty. */
type Line = Array.NonEmptyReadonlyArray<Cell>

/** White space, and the invisible characters that would steer a terminal or turn the text around. */
const spaces = /[\s\p{Cc}\u200B\u200E\u200F\u202A-\u202E\u2066-\u2069]+/gu

const linesOf = (text: string, delimiter: string): Result.Result<ReadonlyArray<Line>, string> => {
  try {
    const options = {
      delimiter,
      record_delimiter: "\n",
      relax_column_count: true,
      relax_quotes: true,
    }
    // A space beside the quotes of a cell would make them part of its text.
    const [edge, blanks] = [`[\\n${delimiter}]`, `[^\\S\\n${delimiter}]*`]
    const quoted = new RegExp(`(?<=^|${edge})${blanks}("(?:[^"]|"")*")${blanks}(?=$|${edge})`, "g")
    const cells = parse(text.replace(quoted, "$1"), options).map((record, row) =>
      record.map((text, column) => ({ row, column, text: text.replace(spaces, " ").trim() }))
        .filter(({ text }) => text !== "")
    )
    return Result.succeed(cells.filter(Array.isArrayNonEmpty))
  } catch (error) {
    if (!(error instanceof CsvError)) throw error
    return Result.fail(`row ${Number(error.records) + 1} has a quote that is never closed. Close it, or remove it`)
  }
}

/** A line that may be the header. */
interface Candidate {
  readonly delimiter: string
  readonly above: ReadonlyArray<Line>
  readonly line: Line
  readonly below: ReadonlyArray<Line>
  readonly score: number
}

const namesOfRows = (lines: ReadonlyArray<Line>): ReadonlySet<string> => new Set(lines.map(([first]) => keyIn(first)))

/** The header repeats the names of the rows below it. Failing that, it is the line just above the first figures. */
const candidatesIn = (lines: ReadonlyArray<Line>, delimiter: string): ReadonlyArray<Candidate> => {
  const hasFigures = ([, ...rest]: Line) => rest.some(({ text }) => isFigure(text))
  const beforeFigures = lines.findIndex(hasFigures) - 1
  return lines.slice(0, maxHeaderRow).flatMap((line, index) => {
    const below = lines.slice(index + 1)
    const names = namesOfRows(below)
    const repeated = line.filter((cell) => cell.column > 0 && names.has(keyIn(cell))).length
    const score = repeated + (index === beforeFigures ? 0.5 : 0)
    // In a symmetric table without names, a row of figures repeats the first column too.
    const hasWords = line.some(({ column, text }) => column > 0 && !isFigure(text) && !isBlank(text))
    return score > 0 && hasWords ? [{ delimiter, above: lines.slice(0, index), line, below, score }] : []
  })
}

/** A line of one or two cells that names no region and has no figure. */
const isRemark = (header: Line) => ([first, ...rest]: Line): boolean =>
  rest.length < 2 && !isFigure(first.text) && !rest.some(({ text }) => isFigure(text) || isBlank(text)) &&
  header.every((cell) => keyIn(cell) !== keyIn(first))

/** Removes each column that has words but no digits and no row, if every row has another column. */
const withoutRemarks = (sheet: Sheet): Sheet => {
  const { header, rows } = sheet
  const down = new Set(rows.flatMap(({ name }) => name === undefined ? [] : [keyIn(name)]))
  if (!down.isSubsetOf(new Set(header.map(keyIn)))) return sheet
  const remarks = header.filter((name) => {
    const cells = rows.flatMap(({ cells }) => cells).filter(({ column, text }) =>
      column === name.column && !isBlank(text)
    )
    return !down.has(keyIn(name)) && cells.length > 0 && !cells.some(({ text }) => /\d/.test(text))
  })
  const isKept = ({ column }: Cell) => remarks.every((remark) => remark.column !== column)
  return {
    ...sheet,
    header: header.filter(isKept),
    rows: rows.map(({ cells, name }) => ({ name, cells: cells.filter(isKept) })),
  }
}

const sheetOf = ({ above, below, delimiter, line }: Candidate): Sheet => {
  const lines = below.filter(Predicate.not(isRemark(line)))
  const edge = lines.reduce((least, [{ column }]) => Math.min(least, column), Infinity)
  // Some programs leave out the corner, so that the header begins above the names of the rows.
  const lacksCorner = line[0].column === edge && namesOfRows(lines).has(keyIn(line[0]))
  const cells = lacksCorner ? line.map((cell) => ({ ...cell, column: cell.column + 1 })) : line
  return {
    delimiter,
    title: [...above.flat(), ...cells.filter(({ column }) => column <= edge)],
    header: cells.filter(({ column }) => column > edge),
    rows: lines.map((line) =>
      line[0].column === edge ? { name: line[0], cells: line.slice(1) } : { name: undefined, cells: line }
    ),
  }
}

/** Excel on Windows saves plain CSV in Windows-1252. Another code page would only garble names, never figures. */
const textOf = (bytes: Uint8Array): string => {
  const { garbledLine, text } = decode(bytes)
  return garbledLine === undefined ? text : new TextDecoder("windows-1252").decode(bytes).replace(/\r\n?/g, "\n")
}

const noTable =
  "it has no table of round trips. Name the regions in words, in the first row and in the first column, and put " +
  "commas, semicolons or tabs between the cells"

const list =
  "it lists one pair of regions per row. Make it a table with the regions across and down, as a pivot table does"

/** Whether the figures follow two names in each row, as in `Dublin,Ohio,80`. */
const isList = (lines: ReadonlyArray<Line>): boolean => {
  const rows = lines.filter((line) => line.slice(2).some(({ text }) => isFigure(text)))
  const names = rows.flatMap((row) => row.slice(0, 2))
  // A table may have two columns of names too, but then it has more figures, and no name comes twice.
  const hasPairs = rows.every(({ length }) => length === 3) || new Set(names.map(keyIn)).size < names.length
  return rows.length > 0 && hasPairs && names.every(({ text }) => /^\p{L}/u.test(text) && !isBlank(text))
}

/** The table in a file, or why there is none. */
const findSheet = (bytes: Uint8Array): Result.Result<Sheet, string> => {
  const text = textOf(bytes)
  if (text.includes("\0")) return Result.fail("it is not a text file. Save the sheet as CSV")
  const parsed = ["\t", ";", ","].map((delimiter) =>
    Result.map(linesOf(text, delimiter), (lines) => candidatesIn(lines, delimiter))
  )
  const [best] = Array.getSuccesses(parsed).flat().toSorted((a, b) => b.score - a.score)
  if (best === undefined) return Result.fail(Array.getFailures(parsed)[0] ?? noTable)
  if (isList([best.line, ...best.below])) return Result.fail(list)
  const sheet = withoutRemarks(sheetOf(best))
  return sheet.header.length === 0 ? Result.fail(noTable) : Result.succeed(sheet)
}

// ---------------------------------------------------------------------------------------------------------------------
// Checks the table, and turns it into a topology.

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
