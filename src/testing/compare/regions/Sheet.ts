/**
 * Finds the table in a file that a spreadsheet has saved: its encoding, its delimiter, its header and its rows.
 *
 * @module
 */
import { CsvError, parse } from "csv-parse/sync"
import { Array, Predicate, Result } from "effect"
import { decode } from "../../../internal/text.ts"
import { isBlank, isFigure } from "./figure.ts"
import { keyOf } from "./Topology.ts"

/** A cell that is not empty. Rows and columns count from 0. */
export interface Cell {
  readonly row: number
  readonly column: number
  readonly text: string
}

/** A row of the table. */
export interface Row {
  /** The first cell. It is missing if the row begins further right than the others. */
  readonly name: Cell | undefined
  readonly cells: ReadonlyArray<Cell>
}

/** A table with regions across and down. */
export interface Sheet {
  readonly delimiter: string
  /** The cells above the header, and its corner. */
  readonly title: ReadonlyArray<Cell>
  /** Each name has the column of its figures. */
  readonly header: ReadonlyArray<Cell>
  readonly rows: ReadonlyArray<Row>
}

const letters = (column: number): string =>
  (column < 26 ? "" : letters(Math.floor(column / 26) - 1)) + String.fromCharCode(65 + column % 26)

/** The place of a cell, as a spreadsheet shows it. */
export const placeOf = ({ column, row }: Cell): string => `row ${row + 1}, column ${letters(column)}`

/** The region that a cell names. A header may add the unit. */
export const regionIn = ({ text }: Cell): string => text.replace(/(?<=\S) ?[([]ms[)\]]$/i, "")

/** The same for all spellings of the region that a cell names. */
export const keyIn = (cell: Cell): string => keyOf(regionIn(cell))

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
      ltrim: delimiter !== "\t",
    }
    const cells = parse(text, options).map((record, row) =>
      record.map((text, column) => ({ row, column, text: text.replace(spaces, " ").trim() }))
        .filter(({ text }) => text !== "")
    )
    return Result.succeed(cells.filter(Array.isArrayNonEmpty))
  } catch (error) {
    if (!(error instanceof CsvError)) throw error
    return Result.fail(`row ${Number(error.records) + 1} has a quote that is never closed. Close it, or remove it`)
  }
}

/** A title is a few rows long. */
const mostRowsOfTitle = 50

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
  return lines.slice(0, mostRowsOfTitle).flatMap((line, index) => {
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
export const findSheet = (bytes: Uint8Array): Result.Result<Sheet, string> => {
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
