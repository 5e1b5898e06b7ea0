/**
 * Writes rows as CSV, and reads them from CSV or TSV.
 *
 * @module
 */
import type { Schema } from "effect"
import { type CsvRecord, recordsIn } from "../../internal/csv.ts"
import { type Cell, letters, Unreadable } from "../../internal/spreadsheet.ts"
import { fieldOf, setField } from "../../replicated/machine/stored/Stored.ts"
import { guarded, needsQuotes, readCell, unguarded, writeCell } from "./cells.ts"
import { type Entry, type Fault, faultAt, type Path } from "./Fault.ts"
import { type Header, isBlank, type Layout, misfitOf, wholeRow } from "./header.ts"
import { isJsonText } from "./json.ts"
import { maxColumns } from "./limits.ts"
import { folded, without } from "./names.ts"
import { Notation, type Shared } from "./Notation.ts"
import { type Field, isExportNull, Nulls } from "./Nulls.ts"
import { isStruct, type Shape } from "./Shape.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Writing.

/** Whether a name cannot mislead a reader about the format, the delimiter or the header. */
const isTitle = (name: string): boolean => !needsQuotes.test(guarded(name)) && !/^([[{(]|sep=)/i.test(name)

/** The columns of an export. They are known only once it has seen all rows. */
export class Columns {
  private readonly names: Set<string>
  private isWhole = false

  /** The columns in `names` come first, even if no row has them. */
  constructor(names: ReadonlyArray<string>) {
    this.names = new Set(names)
  }

  /** A row without fields would be an empty line, which readers skip. */
  see(row: Schema.Json): void {
    const names = isStruct(row) ? Object.keys(row) : []
    this.isWhole ||= names.length === 0 || this.names.size > maxColumns
    if (!this.isWhole) names.forEach((name) => this.names.add(name))
  }

  /** The header, and a line for each row. */
  *linesOf(rows: Iterable<Schema.Json>): Generator<string> {
    const names = [...this.names]
    const hasFields = !this.isWhole && names.length > 0 && names.length <= maxColumns && names.every(isTitle)
    yield hasFields ? names.map(guarded).join() : wholeRow
    const titles = new Set((hasFields ? names : [wholeRow]).map(folded))
    // Quotes tell a row from a repeated header.
    const cellOf = (value: Schema.Json | undefined): string => {
      const cell = writeCell(value)
      return typeof value === "string" && titles.has(folded(value)) && !cell.startsWith('"') ? `"${cell}"` : cell
    }
    for (const row of rows) {
      yield hasFields && isStruct(row) ? names.map((name) => cellOf(fieldOf(row, name))).join() : cellOf(row)
    }
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Reading.

/** What the user has said about the cells. */
export interface Options extends Layout {
  readonly nulls?: ReadonlyArray<string> | undefined
  readonly isVerbatim?: boolean | undefined
  readonly repeatedHeader?: "skip" | "keep" | undefined
}

type Fields = ReadonlyArray<Field & { readonly name: string } | undefined>

/** The rows below one header. It has fields for each member of a union, and general ones. */
interface Section {
  readonly header: Header
  readonly general: Fields
  readonly members: ReadonlyArray<Fields>
}

const sectionOf = (header: Header, shape: Shape, notation: Notation): Section => {
  const { columns, isWhole } = header
  const fieldsOf = (row: Shape): Fields =>
    columns.map(({ field: name }) =>
      name === undefined ? undefined : isWhole ? { name, shape: row, isRequired: true, notation } : {
        name,
        shape: row.at(name),
        isRequired: row.required.includes(name),
        notation: notation.at(name),
      }
    )
  const members = isWhole || shape.structs.length < 2 ? [] : shape.structs.map(fieldsOf)
  return { header, general: fieldsOf(shape), members }
}

/** Whether the tags in a row are those of a member of a union. */
const hasTags = (cells: ReadonlyArray<Cell>, member: Fields): boolean =>
  cells.every(({ text }, at) => {
    const field = member[at]
    return !field?.isRequired || !field.shape.allowsOnly("word") || field.shape.words.includes(unguarded(text))
  })

/** Whether a row is the line below the head of a Markdown table, whose cells are padded. */
const isRule = (cells: ReadonlyArray<Cell>, { delimiter }: Header): boolean =>
  delimiter === "|" && /^\|(\s*:?-{3,}:?\s*\|)+$/.test(cells.map(({ text }) => text).join("|"))

/** Whether a row is a line such as `sep=;`, with which a second file has begun. */
const isDeclaration = (cells: ReadonlyArray<Cell>): boolean =>
  cells.length === 2 && cells.every(({ isQuoted, text }, at) => !isQuoted && text === (at === 0 ? "sep=" : ""))

/** Whether a cell may lie between two stray quotes. */
const enclosesRows = ({ text }: Cell, { columns, delimiter }: Header): boolean =>
  text.includes("\n") && text.split(delimiter).length >= columns.length

/** Whether a header is the first line, and has the very names of the fields between commas. */
const isExportHeader = ({ columns, delimiter, isQuoted, isWhole, isWritten, line, quoting }: Header): boolean =>
  isWritten && line === 1 && delimiter === "," && quoting === "csv" && !isQuoted &&
  (isWhole || columns.every(({ field, title }) => field === title))

const ifRows = "If they are rows, remove the quotes or pass --quoting none"

/** Reads the rows of a text that begins with its header. What it learns in one pass counts in the next. */
export class Reader {
  /** The headers below the first. */
  private headers: Array<Header> = []
  private readonly records: () => Generator<CsvRecord>
  private readonly first: Header
  private readonly shape: Shape
  private readonly options: Options
  private readonly notation: Notation
  private readonly nulls: Nulls
  /** If every cell has quotes, they say nothing. */
  private readonly quotesAll: boolean
  /** Only an export guards texts, and it writes CSV with a header. */
  private readonly isVerbatim: boolean
  private hasExportNulls: boolean | undefined

  constructor(text: () => Iterable<string>, header: Header, shape: Shape, options: Options, shared: Shared) {
    const otherCure = ". If quotes are ordinary text in this file, pass --quoting none"
    this.records = () => recordsIn(text(), { ...header, otherCure }, header.line)
    this.first = header
    this.shape = shape
    this.options = options
    this.notation = new Notation(shared)
    this.nulls = new Nulls(options.nulls ?? [], {
      hasExportHeader: isExportHeader(header),
      hasExportNulls: () => this.hasExportNulls ??= this.findsExportNull(),
    })
    this.isVerbatim = options.isVerbatim === true || header.quoting !== "csv" || !header.isWritten
    this.quotesAll = header.isQuoted && header.quoting === "csv" && this.hasOnlyQuotes()
  }

  columnOf([name]: Path, line: number): string | undefined {
    const { columns } = this.headers.findLast((header) => header.line < line) ?? this.first
    const at = columns.findIndex(({ field }) => field !== undefined && field === name)
    return at < 0 ? undefined : letters(at)
  }

  *entries(): Generator<Entry | Fault> {
    const { first, notation, quotesAll, shape } = this
    let section = sectionOf(first, shape, notation)
    this.headers = []
    for (const record of this.records().drop(first.isWritten ? 1 : 0)) {
      const { cells: written, isMarked, line } = record
      const cells = quotesAll ? written.map(({ text }) => ({ text, isQuoted: false })) : written
      if (cells.every(isBlank) || isDeclaration(cells)) {
        if (first.columns.length === 1) notation.assume("empty", () => `empty lines are skipped, first line ${line}`)
        continue
      }
      if (this.options.quoting === undefined && written.some((cell) => enclosesRows(cell, first))) {
        notation.assume(
          "quotes",
          () => `the quotes on line ${line} make one cell of lines that look like rows. ${ifRows}`,
        )
      }
      if (isMarked) notation.assume("joint", () => `the byte-order mark on line ${line} is dropped, and any later one`)
      if (isRule(cells, first)) throw new Unreadable(`line ${line} shows that it is Markdown. Save the table as CSV`)
      const next = section.header.repeatedBy(record)
      if (next === undefined || !this.isHeader(record, section)) {
        yield* this.read(cells, line, section)
        continue
      }
      notation.assume("header", () => `line ${line} is read as another header, and so is any later line like it`)
      this.headers.push(next)
      section = sectionOf(next, shape, notation)
    }
  }

  private hasOnlyQuotes(): boolean {
    return !this.hasRow((cells) => !cells.every(({ isQuoted }) => isQuoted))
  }

  private findsExportNull(): boolean {
    const { general } = sectionOf(this.first, this.shape, this.notation)
    return this.hasRow((cells) => general.some((field, at) => field && cells[at] && isExportNull(cells[at], field)))
  }

  private hasRow(isWanted: (cells: ReadonlyArray<Cell>) => boolean): boolean {
    try {
      return this.records().some(({ cells }) => !cells.every(isBlank) && isWanted(cells))
    } catch (error) {
      // It comes again, after the faults before it.
      if (error instanceof Unreadable) return false
      throw error
    }
  }

  /** If all columns take any text, their titles would make a row too. */
  private isHeader({ cells, isMarked, line }: CsvRecord, { general, header }: Section): boolean {
    const { repeatedHeader } = this.options
    if (repeatedHeader !== undefined) return repeatedHeader === "skip"
    const texts = cells.map(({ text }) => isJsonText(text) ? "" : unguarded(text))
    const mayBeRow = misfitOf(cells, header) === undefined && texts.every((text, at) => {
      const shape = general[at]?.shape.inner
      return shape === undefined || text.trim() === "" || shape.allows("string") || shape.words.includes(text)
    })
    if (isMarked || !mayBeRow) return true
    const hasOwnQuotes = header.isWritten && !header.isQuoted && cells.some(({ isQuoted }) => isQuoted)
    if (hasOwnQuotes || texts.join("") === "") return false
    throw new Unreadable(
      `line ${line} may be a row, or the header again. Pass --repeated-header skip or --repeated-header keep`,
    )
  }

  private read(cells: ReadonlyArray<Cell>, line: number, section: Section): ReadonlyArray<Entry | Fault> {
    const [{ general, header, members }, { ignore, isPartial }] = [section, this.options]
    const reason = misfitOf(cells, header)
    if (reason !== undefined) return [{ line, path: [], reason }]
    const [member = general, other] = members.filter((member) => hasTags(cells, member))
    const fields = other === undefined ? member : general
    const struct: Record<string, Schema.Json> = {}
    const [faults, absent]: [Array<Fault>, Array<string>] = [[], []]
    let row: Schema.Json = struct
    cells.forEach((cell, at) => {
      const field = fields[at]
      if (field === undefined) return
      try {
        const value = readCell(cell, field, this.nulls, this.isVerbatim)
        if (value === undefined) absent.push(field.name)
        else if (header.isWhole) row = without(value, ignore, this.shape)
        else setField(struct, field.name, value)
      } catch (error) {
        faults.push(header.isWhole ? faultAt(line, error) : faultAt(line, error, field.name))
      }
    })
    return faults.length > 0 ? faults : [isPartial ? { line, row, absent } : { line, row }]
  }
}
