/**
 * Finds the header and the delimiter of a CSV file, and matches its columns with the fields of a row.
 *
 * @module
 */
import { Array as Arr, Order } from "effect"
import { type CsvRecord, type Dialect, recordsIn } from "../../internal/csv.ts"
import { shellWord } from "../../internal/escape.ts"
import { letters, Unreadable } from "../../internal/spreadsheet.ts"
import { unguarded } from "./cells.ts"
import { quoted } from "./Fault.ts"
import { maxHeaderRow } from "./limits.ts"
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
  readonly columns: ReadonlyArray<Column>
  /** Whether its only field is the row itself. */
  readonly isWhole: boolean
  /** Whether all titles are in quotes. Then the file may quote everything. */
  readonly isQuoted: boolean
}

/** What the user has said about the columns. */
export interface Layout {
  readonly delimiter?: string | undefined
  readonly ignore: ReadonlyArray<string>
}

/** A name without case and separators, so that `createdAt`, `Created At` and `CREATED_AT` are equal. */
const folded = (name: string): string => name.normalize("NFKC").toLowerCase().replace(/[\s_\p{Cf}-]/gu, "")

const fieldFor = (title: string, { isOpen, names }: Shape): string | undefined => {
  if (names.includes(title) || (isOpen && title !== "")) return title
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

/** Each of the first lines as a header, with each delimiter. */
function* candidatesIn(start: string, shape: Shape, { delimiter: given, ignore }: Layout): Generator<Header> {
  const declared = /^"?sep=(.)"?[,;\t]*$/im.exec(start.slice(0, start.search(/[\r\n]|$/)))?.[1]
  // A title in quotes may have line breaks.
  const row = /(?:"[^"]{0,200}"|[^\r\n])*/y
  let line = 0
  for (const { index: offset } of start.matchAll(/[^\r\n]*(\r\n?|\n|$)/g).take(maxHeaderRow)) {
    if (++line === 1 && declared !== undefined) continue
    row.lastIndex = offset
    const text = String(row.exec(start))
    for (const delimiter of given ?? declared ?? ",;\t|") {
      const isSpaced = text.includes(delimiter) && text.split(delimiter).slice(1).every((part) => part.startsWith(" "))
      const cells = firstRecord(text, { delimiter, isSpaced })?.cells
      if (cells === undefined || cells.every(({ text }) => text.trim() === "")) continue
      const titles = cells.map(({ text }) => unguarded(text.trim()))
      const isWhole = titles.join("") === wholeRow
      const columns = titles.map((title): Column => {
        const isIgnored = ignore.some((name) => folded(name) === folded(title))
        return {
          title,
          isIgnored,
          field: isIgnored ? undefined : isWhole ? title || undefined : fieldFor(title, shape),
        }
      })
      yield { delimiter, isSpaced, line, offset, columns, isWhole, isQuoted: cells.every(({ isQuoted }) => isQuoted) }
    }
  }
}

const listed = (names: ReadonlyArray<string>): string => names.map(quoted).join(", ")

const faultsOf = ({ columns, isWhole, line }: Header, { required }: Shape): ReadonlyArray<string> => {
  const fields = columns.map(({ field }) => field)
  const missing = isWhole ? [] : required.filter((name) => !fields.includes(name))
  return [
    ...columns.flatMap(({ field, isIgnored, title }, at) => {
      const place = `line ${line}, column ${letters(at)}: ${quoted(title)}`
      if (field !== undefined) return fields.indexOf(field) < at ? [`${place} comes twice. Remove one`] : []
      return isIgnored || title === "" ? [] : [`${place} is no field. Rename it, or pass --ignore ${shellWord(title)}`]
    }),
    ...missing.length > 0 ? [`line ${line}: no column is named ${listed(missing)}`] : [],
  ]
}

const matched = ({ columns }: Header): number => columns.filter(({ field }) => field !== undefined).length
const mostMatchedFirst = Order.mapInput(Order.Number, (header: Header) => -matched(header))

/**
 * The header in the start of a file: the first line that fits. Otherwise this throws an `Unreadable` with the faults of
 * the most likely one.
 */
export const findHeader = (start: string, shape: Shape, layout: Layout): Header => {
  const candidates: Array<Header> = []
  let found: Header | undefined
  for (const header of candidatesIn(start, shape, layout)) {
    if (found !== undefined && header.line > found.line) break
    if (matched(header) > (found ? matched(found) : 0) && faultsOf(header, shape).length === 0) found = header
    else if (matched(header) > 0) candidates.push(header)
  }
  const [best] = Arr.sort(candidates, mostMatchedFirst)
  // Below a header with a fault, a row of data may happen to fit.
  if (found !== undefined && (best === undefined || best.line === found.line || matched(best) < matched(found))) {
    return found
  }
  const cure = shape.names.length > 0
    ? `The fields are ${listed(shape.names)}`
    : `These rows have no fields, so give one column named ${wholeRow}`
  throw new Unreadable(
    best === undefined
      ? `none of its first ${maxHeaderRow} lines is a header. Add one, or pass --delimiter or --format. ${cure}`
      : `${faultsOf(best, shape).slice(0, 10).join("; ")}. ${cure}`,
  )
}
