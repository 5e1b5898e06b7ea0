/**
 * Reads rows of JSON, one at a time: in arrays, on lines, or indented. `JSON.parse` reads each row, and this only finds where it ends.
 *
 * @module
 */
import type { Schema } from "effect"
import { shellWord } from "../../internal/escape.ts"
import { messageOf } from "../../internal/messageOf.ts"
import { maxRecordLength, tooLong, Unreadable } from "../../internal/spreadsheet.ts"
import { isArray, nestsAtMost } from "../../model/Json.ts"
import { setField } from "../../replicated/machine/stored/Stored.ts"
import { maxDepth } from "../../replicated/wire/limits.ts"
import { type Entry, type Fault, faultAt, quoted } from "./Fault.ts"
import { without } from "./names.ts"
import { fitsNumber, losesDigits, notATime, type Notation, wholeDigits } from "./Notation.ts"
import { isStruct, type Shape } from "./Shape.ts"

// ---------------------------------------------------------------------------------------------------------------------
// One value.

/** The texts of long numbers, by the empty objects that stand in for them until their field is known. */
const longNumbers = new WeakMap<object, string>()
const long = /[\d.]{16}|\de\+?\d{3}/i

const keepDigits = (_: string, value: unknown, context?: { readonly source: string }): unknown => {
  if (typeof value !== "number" || context === undefined || !long.test(context.source)) return value
  const standIn = {}
  longNumbers.set(standIn, context.source)
  return standIn
}

const ofNumber = (text: string, shape: Shape): Schema.Json => {
  if (shape.allowsDigits && !(shape.allowsNumbers && fitsNumber(text))) return digitsFor(text, shape)
  if (fitsNumber(text)) return Number(text)
  throw losesDigits(text)
}

const digitsFor = (plain: string, shape: Shape): string => shape.allows("decimal") ? plain : wholeDigits(plain)

/** A node would read a date such as 03/04/2026 in its own way and its own time zone, and 1,5 as NaN. */
const ofString = (text: string, shape: Shape, notation: Notation): string => {
  if (shape.allows("string") || shape.words.includes(text)) return text
  const time = shape.allows("date-time") ? notation.time(text.trim()) : undefined
  if (time !== undefined) return time
  if (shape.allows("date-time") && !shape.allowsDigits) throw notATime(text)
  if (!shape.allowsDigits || /^(NaN|-?Infinity)$/.test(text)) return text
  const isPlain = notation.conventions.decimal !== "comma" && /^-?\d+(\.\d+)?(e[-+]?\d+)?$/i.test(text)
  const plain = isPlain ? text : notation.number(text.trim(), !shape.allows("decimal"))
  if (plain === undefined) throw new Unreadable(`${quoted(text)} is not a number`)
  if (plain !== text) notation.assume("digits", () => `${quoted(text)} is read as ${plain}`)
  return digitsFor(plain, shape)
}

/** Databases know neither booleans, nor `Option`, nor fields that are left out. */
const conform = (json: Schema.Json, shape: Shape, notation: Notation): Schema.Json => {
  if (shape.isOption && !(isStruct(json) && "_tag" in json)) {
    return json === null ? { _tag: "None" } : { _tag: "Some", value: conform(json, shape.inner, notation) }
  }
  if (typeof json === "string") return ofString(json, shape, notation)
  if (typeof json === "number") {
    if (shape.allowsDigits) return ofNumber(String(json), shape)
    return (json === 0 || json === 1) && shape.allows("boolean") && !shape.allowsNumbers ? json === 1 : json
  }
  if (typeof json !== "object" || json === null) return json
  const digits = longNumbers.get(json)
  if (digits !== undefined) return ofNumber(digits, shape)
  const within = (part: Schema.Json, step: string | number): Schema.Json => {
    try {
      // All other steps share a notation, so a file cannot make their number grow.
      const isNamed = typeof step === "string" ? shape.names.includes(step) : step < shape.tupleLength
      return conform(part, shape.at(step), isNamed ? notation.at(String(step)) : notation)
    } catch (error) {
      if (error instanceof Unreadable) error.path.unshift(step)
      throw error
    }
  }
  if (isArray(json)) return json.map(within)
  const fields: Record<string, Schema.Json> = {}
  for (const [name, part] of Object.entries(json)) {
    const isOptional = part === null && shape.names.includes(name) && !shape.required.includes(name)
    if (!isOptional || shape.at(name).allows("null")) setField(fields, name, within(part, name))
    else notation.at(name).assume("null", () => "null leaves the field out")
  }
  return fields
}

const parse = (text: string): Schema.Json => {
  let json: Schema.Json
  try {
    json = JSON.parse(text, long.test(text) ? keepDigits : undefined)
  } catch (error) {
    throw new Unreadable(`it is not JSON: ${messageOf(error).replace(/ \(line \d+ column \d+\)$/, "")}`)
  }
  if (nestsAtMost(json, maxDepth)) return json
  throw new Unreadable(`it is nested more than ${maxDepth} levels deep`)
}

/** Reads a JSON text. Throws an `Unreadable`. */
export const readJson = (text: string, shape: Shape, notation: Notation): Schema.Json =>
  conform(parse(text), shape, notation)

export const isJsonText = (text: string): boolean => {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// A file of them.

/** The text of a row, and its first line. */
type Piece = readonly [text: string, line: number]

/** What an outermost array is: a row, the only list of rows, or one of several lists. */
export type Arrays = "rows" | "list" | "lists"

const isBreak = (character: string): boolean => character === "\n" || character === "\r"

/** Joined files have byte-order marks between their rows, and `jq --seq` writes a control character there. */
const isSpace = (character: string): boolean => character <= " " || (character > "~" && /\s/.test(character))

/** Follows the brackets and strings of one row. */
class Row {
  text = ""
  readonly line: number
  private depth = 0
  private isInString = false
  private isEscaped = false
  /** The last character outside strings that was no space. */
  private last = ""

  constructor(line: number) {
    this.line = line
  }

  /**
   * Whether the row ends before this character. Outside a list, a row with a fault ends with its line, or before the next
   * line that begins an object. So it does not spoil those after it.
   */
  endsBefore(character: string, previous: string, isInList: boolean): boolean {
    const { depth, last } = this
    if (!isInList && isBreak(character) && (this.isInString || depth <= 0)) return true
    if (this.isInString) {
      this.isInString = this.isEscaped || character !== '"'
      this.isEscaped = !this.isEscaped && character === "\\"
      return false
    }
    if (isSpace(character)) return false
    if (isInList ? depth === 0 && ",]}".includes(character) : depth === 0 && (last === "}" || last === "]")) return true
    if (!isInList && character === "{" && isBreak(previous) && !"[,:".includes(last)) return true
    if (character === '"') this.isInString = true
    else if (character === "[" || character === "{") this.depth++
    else if (character === "]" || character === "}") this.depth--
    this.last = character
    return false
  }
}

const forms = "Give rows one after another, or in an array"

/** The rows of a text. */
export function* piecesIn(chunks: Iterable<string>, arrays: Arrays): Generator<Piece> {
  let [line, previous, isInList, hadList] = [1, "", false, false]
  let row: Row | undefined
  for (const chunk of chunks) {
    let from = 0
    for (let at = 0; at < chunk.length; at++) {
      const character = chunk.charAt(at)
      if (row?.endsBefore(character, previous, isInList)) {
        yield pieceOf(row, chunk.slice(from, at))
        row = undefined
      }
      if (row === undefined && !isSpace(character)) {
        if (isInList && character === "]") isInList = false
        else if (character === "}" || (!isInList && (character === "," || (hadList && arrays === "list")))) {
          throw new Unreadable(`line ${line} has a stray "${character}". ${forms}, or pass --format jsonl`)
        } else if (!isInList && character === "[" && arrays !== "rows") isInList = hadList = true
        else if (character !== ",") {
          row = new Row(line)
          row.endsBefore(character, "", isInList)
          from = at
        }
      }
      if (character === "\r" || (character === "\n" && previous !== "\r")) line++
      previous = character
    }
    if (row !== undefined && (row.text += chunk.slice(from)).length > maxRecordLength) throw tooLong(row.line)
  }
  if (isInList) throw new Unreadable(`its array is never closed after line ${line}. Check that the file is complete`)
  if (row !== undefined) yield pieceOf(row, "")
}

const pieceOf = ({ line, text }: Row, end: string): Piece => {
  if (text.length + end.length > maxRecordLength) throw tooLong(line)
  return [(text + end).trim(), line]
}

/** An answer of an API often holds its rows in a field. */
const refuseWrapper = (json: Schema.Json, { isOpen, names, required }: Shape): void => {
  if (isOpen || !isStruct(json) || required.every((name) => name in json)) return
  const [name] =
    Object.entries(json).find(([name, part]) => !names.includes(name) && Array.isArray(part) && isStruct(part[0])) ??
      []
  if (name === undefined) return
  const cure = `jq ${shellWord(`.[${JSON.stringify(name)}]`)}`
  throw new Unreadable(
    `it is no row, but its field ${quoted(name)} holds an array of them. ${forms}, as ${cure} prints`,
  )
}

/** Reads each piece as a row. */
export function* entriesOf(
  pieces: Iterable<Piece>,
  shape: Shape,
  notation: Notation,
  { ignore, isPartial }: { readonly ignore: ReadonlyArray<string>; readonly isPartial?: boolean },
): Generator<Entry | Fault> {
  for (const [text, line] of pieces) {
    try {
      const json = without(parse(text), ignore, shape)
      refuseWrapper(json, shape)
      const row = conform(json, shape, notation)
      yield isPartial && isStruct(json) && isStruct(row)
        ? { line, row, absent: Object.keys(json).filter((name) => !Object.hasOwn(row, name)) }
        : { line, row }
    } catch (error) {
      yield faultAt(line, error)
    }
  }
}
