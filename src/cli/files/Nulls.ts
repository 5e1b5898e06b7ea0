/**
 * Tells a missing value from a text. Spreadsheets write nothing for one, `synod export` also writes `null`, and databases
 * write `\N` or `NULL`. Each of those is an ordinary text to the others.
 *
 * @module
 */
import { shellWord } from "../../internal/escape.ts"
import { type Cell, Unreadable } from "../../internal/spreadsheet.ts"
import { quoted } from "./Fault.ts"
import type { Notation } from "./Notation.ts"
import type { Shape } from "./Shape.ts"

/** How to read the cells of a column. */
export interface Field {
  readonly shape: Shape
  readonly isRequired: boolean
  readonly notation: Notation
}

const mayLack = ({ isRequired, shape }: Field): boolean => !isRequired || shape.allows("null") || shape.isOption

const spelling = /^(null|\\N)$/i

const ambiguous = (marker: string, doubt: string): Unreadable =>
  new Unreadable(
    `${doubt}. Pass --null ${shellWord(marker)} if this file writes ${marker} for a missing value, ` +
      "or --null '' if it writes nothing",
  )

/** What a file shows of where it comes from. Exports of earlier releases have `\N` and `NULL` as texts, without quotes. */
export interface Origin {
  /** Whether it begins as an export does. */
  readonly hasExportHeader: boolean
  /** Whether it writes some missing value as an export does. Finding out may take a pass over the file. */
  readonly hasExportNulls: () => boolean
}

/** Whether a cell is a missing value as an export writes it, and as no database with another spelling does. */
export const isExportNull = ({ isQuoted, text }: Cell, field: Field): boolean =>
  !isQuoted && (text === "null" ? field.shape.allows("null") : text === "" && !field.shape.inner.allows("string"))

/** The missing values of one file. Its methods throw an `Unreadable` if they are in doubt. */
export class Nulls {
  private readonly given: ReadonlyArray<string>
  /** A database's spelling that the file has where no text is allowed. It raises doubts, and settles none. */
  private marker: string | undefined
  private hasGuessed = false
  private readonly origin: Origin

  /** `given` is what `--null` has named. */
  constructor(given: ReadonlyArray<string>, origin: Origin) {
    this.given = given
    this.origin = origin
  }

  /** Whether a cell that cannot be a text of its field stands for no value. */
  isMissing(text: string, field: Field): boolean {
    if (text === "" || this.given.includes(text)) return true
    if (!spelling.test(text) || !mayLack(field)) return false
    if (this.given.length > 0 || text === "null") return true
    this.marker = text
    if (this.hasGuessed) throw ambiguous(text, `${quoted(text)} casts doubt on the texts above it`)
    return true
  }

  /** Whether a cell stands for no value, although its field would take it as a text. */
  isMissingText({ isQuoted, text }: Cell, field: Field): boolean {
    if (isQuoted) return false
    if (this.given.length > 0) return this.given.includes(text)
    if (text === "" ? !mayLack(field) : !spelling.test(text)) return false
    const isMissing = text === "" || (text === "null" && field.shape.allows("null"))
    if (!field.shape.inner.allows("string")) return isMissing
    const cell = text === "" ? "an empty cell" : quoted(text)
    const isMarker = (text === "\\N" || (text === "NULL" && mayLack(field))) && !this.isOfExport(field)
    const marker = isMarker ? text : this.marker
    if (marker !== undefined) throw ambiguous(marker, `${cell} may be a text or a missing value`)
    this.hasGuessed = true
    field.notation.assume(
      cell,
      () =>
        isMissing
          ? `${cell} is read as a missing value. If it is a text, name another spelling, as in --null '\\N'`
          : `${cell} is read as a text. If it is a missing value, pass --null ${shellWord(text)}`,
    )
    return isMissing
  }

  private isOfExport(field: Field): boolean {
    return this.origin.hasExportHeader && (!mayLack(field) || this.origin.hasExportNulls())
  }
}
