/**
 * Finds the header and the delimiter of a CSV file, and matches its columns with the fields of a row.
 *
 * @module
 */
import { Array as Arr, Order } from "effect"
import { counted } from "../../internal/counted.ts"
import { type CsvRecord, type Dialect, type Quoting, recordsIn } from "../../internal/csv.ts"
import { shellWord } from "../../internal/escape.ts"
import { once } from "../../internal/memoize.ts"
import { type Cell, letters, Unreadable } from "../../internal/spreadsheet.ts"
import { unguarded } from "./cells.ts"
import { quoted } from "./Fault.ts"
import { maxHeaderRow } from "./limits.ts"
import { folded, ignoredAmong } from "./names.ts"
import type { Shape } from "./Shape.ts"

/** The title of a column that holds whole rows. */
export const wholeRow = "(row)"

/** A column. Without a field, it is ignored or must be empty. */
export interface Column {
  readonly title: string
  readonly field: string | undefined
  readonly isIgnored: boolean
}

/** A line that names the columns. */
export interface Header extends Dialect {
  readonly line: number
  /** Where it begins in the text. */
  readonly offset: number
  /** Whether the file has it. Otherwise the user has given it. */
  readonly isWritten: boolean
  readonly columns: ReadonlyArray<Column>
  /** Whether its only field is the row itself. */
  readonly isWhole: boolean
  /** Whether all titles are in quotes. Then the file may quote everything. */
  readonly isQuoted: boolean
  /** The header that a later record is, as where two files were joined. Its columns may have another order. */
  readonly repeatedBy: (record: CsvRecord) => Header | undefined
}

/** What the user has said about the columns. */
export interface Layout {
  readonly delimiter?: string | undefined
  readonly quoting?: Quoting | undefined
  readonly columns?: ReadonlyArray<string> | undefined
  readonly ignore: ReadonlyArray<string>
  /** Whether a row may lack fields that it needs, since it is merged with a stored one. */
  readonly isPartial?: boolean
}

/** A line that names the delimiter. */
const declaration = /^"?sep=(.)"?[,;\t]*$/i

const delimiters = ",;\t|"

const fieldFor = (title: string, { isOpen, names }: Shape): string | undefined => {
  if (names.includes(title) || (isOpen && title !== "")) return title
  if (title === "") return undefined
  const alike = names.filter((name) => folded(name) === folded(title))
  return alike.length === 1 ? alike[0] : undefined
}

const firstRecord = (text: string, dialect: Dialect): CsvRecord | undefined => {
  try {
    const [first] = recordsIn([text], dialect, 1)
    return first
  } catch (error) {
    if (!(error instanceof Unreadable)) throw error
  }
}

type Place = Dialect & Pick<Header, "offset" | "isWritten">

const headerOf = ({ cells, line }: CsvRecord, place: Place, shape: Shape, layout: Layout): Header => {
  const titles = cells.map(({ text }) => unguarded(text.trim()))
  const [isWhole, ignored] = [titles.join("") === wholeRow, new Set(ignoredAmong(titles, layout.ignore))]
  const columns = titles.map((title): Column => {
    const isIgnored = ignored.has(title)
    return { title, isIgnored, field: isIgnored ? undefined : isWhole ? title || undefined : fieldFor(title, shape) }
  })
  const known = once(() => new Set(["", ...titles, ...shape.names].map(folded)))
  const repeatedBy = (record: CsvRecord): Header | undefined => {
    if (!record.cells.every(({ text }) => known().has(folded(unguarded(text))))) return undefined
    const next = headerOf(record, place, shape, layout)
    const overlaps = next.columns.some(({ field }) => field !== undefined && columns.some((own) => own.field === field))
    return overlaps && faultsOf(next, shape, layout).length === 0 ? next : undefined
  }
  return { ...place, line, columns, isWhole, isQuoted: cells.every(({ isQuoted }) => isQuoted), repeatedBy }
}

/** Each of the first lines as a header, with each delimiter. */
function* candidatesIn(start: string, shape: Shape, layout: Layout): Generator<Header> {
  const declared = declaration.exec(start.slice(0, start.search(/[\r\n]|$/)))?.[1]
  // A title in quotes may have line breaks.
  const row = /(?:"[^"]{0,200}"|[^\r\n])*/y
  let line = 0
  for (const { index: offset } of start.matchAll(/[^\r\n]*(\r\n?|\n|$)/g).take(maxHeaderRow)) {
    if (++line === 1 && declared !== undefined) continue
    row.lastIndex = offset
    const text = String(row.exec(start))
    const endsInLf = start[offset + text.length] === "\n"
    for (const delimiter of layout.delimiter ?? declared ?? delimiters) {
      const isSpaced = text.includes(delimiter) && text.split(delimiter).slice(1).every((part) => part.startsWith(" "))
      const place = { delimiter, quoting: layout.quoting ?? "csv", isSpaced, endsInLf, offset, isWritten: true }
      const record = firstRecord(text, place)
      if (record?.cells.some(({ text }) => text.trim() !== "")) {
        yield headerOf({ ...record, line }, place, shape, layout)
      }
    }
  }
}

/** Whether the first line has spaces around each bar, and one in front, as psql aligns a table. */
const isPadded = (start: string): boolean => /^[\r\n]* [^|\r\n]*(?: \|(?: [^|\r\n]*)?)+(?:[\r\n]|$)/.test(start)

const padded = "its cells are padded with spaces, so their texts are in doubt. Write the table with psql --csv, " +
  "or pass --delimiter '|' if the spaces belong to the texts"

/** The header that `--columns` gives. The delimiter is the one that splits the first line into so many cells. */
const givenHeader = (titles: ReadonlyArray<string>, start: string, shape: Shape, layout: Layout): Header => {
  const { quoting = "csv" } = layout
  const place = { quoting, isSpaced: false, endsInLf: /(?<!\r)\n/.test(start), offset: 0, isWritten: false }
  const splits = (delimiter: string) =>
    ([quoting, "none", "backslash", "both", "single"] as const).some((quoting) =>
      firstRecord(start.replace(/^[\r\n]+/, ""), { ...place, delimiter, quoting })?.cells.length === titles.length
    )
  const [delimiter, other] = layout.delimiter ?? (titles.length === 1 ? "\t" : [...delimiters].filter(splits))
  if (delimiter === undefined || other !== undefined) {
    const cells = counted(titles.length, "cell")
    throw new Unreadable(`its first line does not show what separates ${cells}. Check --columns, or pass --delimiter`)
  }
  if (layout.delimiter === undefined && delimiter === "|" && isPadded(start)) throw new Unreadable(padded)
  const cells = titles.map((text) => ({ text, isQuoted: false }))
  const header = headerOf({ cells, line: 1, isMarked: false }, { ...place, delimiter }, shape, layout)
  if (faultsOf(header, shape, layout).length > 0) throw refusalOf(header, shape, layout)
  return header
}

const listed = (names: ReadonlyArray<string>): string => names.map(quoted).join(", ")

const faultsOf = (header: Header, { required }: Shape, { isPartial }: Layout): ReadonlyArray<string> => {
  const { columns, isWhole, isWritten, line } = header
  const where = isWritten ? `line ${line}` : "--columns"
  const fields = columns.map(({ field }) => field)
  const missing = isWhole || isPartial ? [] : required.filter((name) => !fields.includes(name))
  return [
    ...columns.flatMap(({ field, isIgnored, title }, at) => {
      const place = `${where}, column ${letters(at)}: ${quoted(title)}`
      if (field !== undefined) return fields.indexOf(field) < at ? [`${place} comes twice. Remove one`] : []
      return isIgnored || title === "" ? [] : [`${place} is no field. Rename it, or pass --ignore ${shellWord(title)}`]
    }),
    ...missing.length > 0 ? [`${where}: no column is named ${listed(missing)}`] : [],
  ]
}

const refusalOf = (best: Header | undefined, shape: Shape, layout: Layout): Unreadable => {
  const problem = best === undefined
    ? `none of its first ${maxHeaderRow} lines is a header. If it has none, name its columns in order with --columns. ` +
      "Otherwise pass --delimiter, --quoting or --format"
    : faultsOf(best, shape, layout).slice(0, 10).join("; ")
  const cure = shape.names.length > 0
    ? `The fields are ${listed(shape.names)}`
    : `These rows have no fields, so give one column named ${wholeRow}`
  return new Unreadable(`${problem}. ${cure}`)
}

const matched = ({ columns }: Header): number => columns.filter(({ field }) => field !== undefined).length
const mostMatchedFirst = Order.mapInput(Order.Number, (header: Header) => -matched(header))

/**
 * The header in the start of a file: the first line that fits. Otherwise this throws an `Unreadable` with the faults of
 * the most likely one.
 */
export const findHeader = (start: string, shape: Shape, layout: Layout): Header => {
  if (layout.columns !== undefined) return givenHeader(layout.columns, start, shape, layout)
  const candidates: Array<Header> = []
  let found: Header | undefined
  for (const header of candidatesIn(start, shape, layout)) {
    if (found !== undefined && header.line > found.line) break
    if (matched(header) > (found ? matched(found) : 0) && faultsOf(header, shape, layout).length === 0) found = header
    else if (matched(header) > 0) candidates.push(header)
  }
  const [best] = Arr.sort(candidates, mostMatchedFirst)
  // Below a header with a fault, a row of data may happen to fit.
  if (found !== undefined && (best === undefined || best.line === found.line || matched(best) < matched(found))) {
    return found
  }
  throw refusalOf(best, shape, layout)
}

/** Whether a cell says nothing. */
export const isBlank = ({ isQuoted, text }: Cell): boolean => !isQuoted && text.trim() === ""

/** Why the cells of a row do not fit under a header, if they do not. */
export const misfitOf = (cells: ReadonlyArray<Cell>, { columns, delimiter }: Header): string | undefined => {
  const isShort = cells.length <= columns.findLastIndex(({ field }) => field !== undefined)
  const at = cells.findIndex((cell, at) =>
    columns[at]?.field === undefined && !columns[at]?.isIgnored && !isBlank(cell)
  )
  if (!isShort && at < 0) return undefined
  if (!isShort && at < columns.length) return `column ${letters(at)} has no title. Give it one, or pass --ignore ''`
  return `it has ${counted(cells.length, "cell")}, and the header has ${columns.length}. ` +
    (isShort
      ? "Complete the line or remove it, or put quotes around a cell with a line break"
      : `Put quotes around each cell that contains ${quoted(delimiter)}`)
}
