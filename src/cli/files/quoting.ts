/**
 * Decides whether a file may be read as CSV. Databases write tabs and bars too, but mean other things by quotes and
 * backslashes. So this reads the whole file in their ways as well. If one of those fits, and gives other cells, the user
 * must choose.
 *
 * @module
 */
import { type CsvRecord, type Quoting, recordsIn } from "../../internal/csv.ts"
import { type Cell, letters, Unreadable } from "../../internal/spreadsheet.ts"
import { startOf } from "../output.ts"
import { type Header, isBlank, misfitOf } from "./header.ts"

type Text = () => Generator<string>

/** The programs that write in each way. */
const writers: Readonly<Record<Quoting, string>> = {
  csv: "spreadsheets, and most CSV",
  backslash: "PostgreSQL's COPY, MySQL, jq's @tsv",
  both: "MySQL with ENCLOSED BY",
  single: "SQLite's quote",
  none: "SQLite's tabs and list",
}

/** Its last record has no cells if the rest cannot be read. */
function* recordsAs(quoting: Quoting, text: Text, header: Header): Generator<CsvRecord, undefined> {
  try {
    yield* recordsIn(text(), { ...header, quoting }, header.line)
  } catch (error) {
    if (!(error instanceof Unreadable)) throw error
    yield { line: Infinity, cells: [], isMarked: false }
  }
}

const fits = (records: Iterable<CsvRecord>, header: Header): boolean => {
  for (const record of records) {
    const { cells } = record
    header = header.repeatedBy(record) ?? header
    if (cells.length === 0 || (!cells.every(isBlank) && misfitOf(cells, header) !== undefined)) return false
  }
  return true
}

/** The first cell of `records` that `others` do not have. */
const differenceOf = (records: Iterable<CsvRecord>, others: Iterator<CsvRecord, undefined>) => {
  for (const { cells, line } of records) {
    const other = others.next().value
    for (const [at, { text }] of cells.entries()) if (text !== other?.cells[at]?.text) return { line, at, text }
  }
  return undefined
}

/** Under a header, commas and semicolons rarely come without quotes. */
const isUsual = ({ delimiter, isWritten }: Header): boolean => isWritten && ",;".includes(delimiter)

/** The other quotings that could make a difference. Most files have none, and are not read again. */
const rivalsIn = (text: Text, header: Header): ReadonlyArray<Quoting> => {
  const has = (character: string) => text().some((chunk) => chunk.includes(character))
  return [
    ...!isUsual(header) && (has('"') || (header.endsInLf && has("\r"))) ? ["none"] as const : [],
    ...has("\\") ? ["backslash", "both"] as const : [],
    ...!header.isWritten && has("'") ? ["single"] as const : [],
  ]
}

/** A text that a database writes as it is hardly ever looks like `"5"" disk"`. Several lines may. */
const hasDoubledQuote = ({ isQuoted, text }: Cell): boolean =>
  isQuoted && text.includes('"') && /[^"]/.test(text) && !text.includes("\n")
const isNullOfDump = ({ isQuoted, text }: Cell): boolean => !isQuoted && text === "\\N"

/** Returns a note if CSV is only the likeliest reading. Throws an `Unreadable` if it is not even that. */
export const checkQuoting = (text: Text, header: Header): ReadonlyArray<string> => {
  const read = (quoting: Quoting) => recordsAs(quoting, text, header)
  const rivals = rivalsIn(text, header).flatMap((quoting) => {
    const difference = differenceOf(read(quoting), read("csv"))
    const spoilsHeader = header.isWritten && difference?.line === header.line
    return difference === undefined || spoilsHeader ? [] : [{ ...difference, quoting }]
  })
  const possible = rivals.filter(({ quoting }) => fits(read(quoting), header))
  const [first = rivals.find(({ quoting }) => quoting === "none")] = possible
  if (first === undefined) return []
  const place = `line ${first.line}, column ${letters(first.at)}`
  const note = `Quotes and backslashes are read as in CSV. With --quoting ${first.quoting}, ${place} would be ` +
    startOf(JSON.stringify(first.text))
  if (possible.length === 0) return [note]
  const has = (test: (cell: Cell) => boolean) =>
    read("csv").drop(Number(header.isWritten)).some(({ cells }) => cells.some(test))
  const isCsv = fits(read("csv"), header)
  const isLikely = isUsual(header) ? !header.isQuoted : has(hasDoubledQuote)
  if (isCsv && isLikely && !has(isNullOfDump)) return [note]
  const choices = [...isCsv ? ["csv"] as const : [], ...possible.map(({ quoting }) => quoting)]
  throw new Unreadable(
    `${place} has quotes, backslashes or a CR, which programs write in different ways. Pass ` +
      choices.map((quoting) => `--quoting ${quoting} (${writers[quoting]})`).join(", or ") +
      (isCsv ? "" : ". As CSV, the file has a fault, which --quoting csv shows"),
  )
}
