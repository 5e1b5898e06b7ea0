/**
 * Splits delimited text into records. Databases protect a cell with backslashes, or not at all, which libraries for CSV do
 * not read. Nor do those say which cells had quotes, or count delimiters towards the length of a row.
 *
 * @module
 */
import { breaksIn, type Cell, letters, maxRecordLength, tooLong, Unreadable } from "./spreadsheet.ts"

/** The letters that a backslash turns into other characters. */
const controls = new Map(Object.entries({ "0": "\0", b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v" }))

/** The quote around a cell, and what may follow a backslash besides the delimiter. */
const quotings = {
  csv: { quote: '"', escapable: undefined },
  backslash: { quote: undefined, escapable: "\\\t\n\r0bfnrtv" },
  both: { quote: '"', escapable: '\\\n\r0"' },
  single: { quote: "'", escapable: undefined },
  none: { quote: undefined, escapable: undefined },
}

/** How a file protects delimiters and line breaks within a cell. */
export type Quoting = keyof typeof quotings

/** How a file separates its cells. */
export interface Dialect {
  readonly delimiter: string
  readonly quoting: Quoting
  /** Whether spaces follow each delimiter. */
  readonly isSpaced: boolean
  /** Whether lines end with LF alone. Without quotes, a CR is then part of its cell. */
  readonly endsInLf: boolean
  /** What else the user can do about a stray quote. */
  readonly otherCure?: string
}

/** The cells of a row, and its first line. */
export interface CsvRecord {
  readonly line: number
  readonly cells: ReadonlyArray<Cell>
  /** Whether a byte-order mark came before it, as where two files were joined. */
  readonly isMarked: boolean
}

/** A row may have millions of these. */
const empty: Cell = { text: "", isQuoted: false }

class Splitter {
  /** The text that has arrived, from the start of the next record. */
  rest = ""
  private line: number
  private readonly dialect: Dialect
  private readonly quote: string | undefined
  private readonly escapable: string | undefined
  private readonly cr: string | undefined

  constructor(dialect: Dialect, line: number) {
    this.line = line
    this.dialect = dialect
    this.quote = quotings[dialect.quoting].quote
    this.escapable = quotings[dialect.quoting].escapable
    this.cr = dialect.endsInLf && this.quote === undefined ? undefined : "\r"
  }

  /** Takes the next record, if all of it has arrived. */
  next(hasEnded: boolean): CsvRecord | undefined {
    const { dialect: { delimiter, isSpaced }, line, rest } = this
    if (rest === "") return undefined
    const isMarked = rest[0] === "\uFEFF"
    const cells: Array<Cell> = []
    let end = isMarked ? 0 : -1
    do {
      let start = end + 1
      while (isSpaced && rest[start] !== delimiter && (rest[start] === " " || rest[start] === "\t")) start++
      const closed = this.afterQuotes(start)
      end = this.endOfCell(closed)
      if (end > maxRecordLength) throw tooLong(line)
      // What a quote or a CR means depends on the next character.
      if (end + 1 >= rest.length && !hasEnded) return undefined
      cells.push(start === end ? empty : this.cellOf(start, closed, end, cells.length))
    } while (rest[end] === delimiter)
    end += rest.startsWith("\r\n", end) ? 2 : 1
    this.line += breaksIn(rest.slice(0, end))
    this.rest = rest.slice(end)
    return { line, cells, isMarked }
  }

  /** The position after the quotes that open at `start`, if any. It is beyond the text if they never close. */
  private afterQuotes(start: number): number {
    const { escapable, quote, rest } = this
    if (quote === undefined || rest[start] !== quote) return start
    for (let at = start + 1; at < rest.length; at++) {
      if (rest[at] === "\\" && escapable !== undefined) at++
      else if (rest[at] === quote && rest[++at] !== quote) return at
    }
    return rest.length + 1
  }

  private endOfCell(from: number): number {
    const { cr, dialect: { delimiter }, escapable, rest } = this
    for (let at = from; at < rest.length; at++) {
      const character = rest[at]
      if (character === delimiter || character === "\n" || character === cr) return at
      if (character === "\\" && escapable !== undefined) at++
    }
    return rest.length
  }

  /** A quote within a cell is text, as in `5" disk`. But one that has swallowed a delimiter or a line is a mistake. */
  private cellOf(start: number, closed: number, end: number, column: number): Cell {
    const { dialect: { delimiter, otherCure = "" }, quote, rest } = this
    const written = rest.slice(start, end)
    if (quote !== undefined && closed === end) {
      return { text: this.unescaped(written.slice(1, -1), column, quote), isQuoted: true }
    }
    if (closed > end || (closed > start && (written.includes(delimiter) || /[\r\n]|""|"\s+$/.test(written)))) {
      throw new Unreadable(
        `line ${this.line}, column ${letters(column)} opens a quote, and does not close it at the end of the cell. ` +
          `Close it, and write each ${quote} within as ${quote}${quote}${otherCure}`,
      )
    }
    // So `\N`, with which databases write null, differs from the text that they write as `\\N`.
    const text = written === "\\N" ? written : this.unescaped(written, column)
    return { text, isQuoted: text !== written }
  }

  private unescaped(text: string, column: number, quote?: string): string {
    const { dialect: { delimiter }, escapable, line } = this
    if (escapable === undefined) return quote === undefined ? text : text.replaceAll(quote + quote, quote)
    return text.replace(quote === undefined ? /\\.?/gs : /\\.?|""/gs, (pair) => {
      const next = pair.slice(1)
      if (next === delimiter) return next
      if (next !== "" && escapable.includes(next)) return controls.get(next) ?? next
      throw new Unreadable(`line ${line}, column ${letters(column)} has ${pair}, which is no escape. Check --quoting`)
    })
  }
}

/** The records of a text that begins on this line. Throws an `Unreadable` after the last one that it can read. */
export function* recordsIn(chunks: Iterable<string>, dialect: Dialect, line: number): Generator<CsvRecord> {
  const splitter = new Splitter(dialect, line)
  let awaited = 0
  for (const chunk of chunks) {
    if ((splitter.rest += chunk).length < awaited) continue
    for (let record; (record = splitter.next(false)) !== undefined;) yield record
    // A long record is split again from its start, so that must not happen for each chunk.
    awaited = 2 * splitter.rest.length
  }
  for (let record; (record = splitter.next(true)) !== undefined;) yield record
}
