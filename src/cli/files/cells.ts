/**
 * Writes a value as a cell of CSV, and reads it back. A backup has no Schema, so a cell must mean the same under every
 * Schema that allows its value:
 *
 *     (nothing)           a missing field
 *     42  true  null      themselves
 *     [1]  {}             an array or an object, as JSON
 *     "42"  "null"  ""    in the quotes of CSV: a text that looks like one of the first two lines, or like `\N`
 *     '=A1  '[1]          after an apostrophe: a text that a spreadsheet would run, or that looks like JSON
 *     "\ud800"            as JSON: a text that no text file can hold
 *
 * @module
 */
import type { Schema } from "effect"
import { escape } from "../../internal/escape.ts"
import { type Cell, Unreadable } from "../../internal/spreadsheet.ts"
import { quoted } from "./Fault.ts"
import { isJsonText, readJson } from "./json.ts"
import { fitsNumber, losesDigits, notATime, type Notation, wholeDigits } from "./Notation.ts"
import type { Field, Nulls } from "./Nulls.ts"
import type { Shape } from "./Shape.ts"

const number = /^-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?$/
const formula = /^(\s*[-+=@－＋＝＠]|[\t\r])/

/** A spreadsheet may split a line at any of these delimiters, and would find a formula after it. */
export const needsQuotes = /[",;|\t\r\n]|^\s|\s$|^$/

const isUnwritable = (text: string): boolean => !text.isWellFormed() || text.includes("\0")
const isEscaped = (text: string): boolean => /^".*\\u/s.test(text) && isJsonText(text) && isUnwritable(JSON.parse(text))
const isNested = (text: string): boolean => /^[[{]/.test(text) && isJsonText(text)

/** It looks past apostrophes. So a text that begins like a guarded one is guarded again, and `'tis` is left alone. */
const needsGuard = (text: string): boolean => {
  const core = text.startsWith("'") ? text.replace(/^'+/, "") : text
  return formula.test(core) || isNested(core) || isEscaped(core)
}

/** A text as it stands in a cell. A negative number is no formula. */
export const guarded = (text: string): string =>
  isUnwritable(text) ? escape(JSON.stringify(text)) : needsGuard(text) && !number.test(text) ? `'${text}` : text

/** The inverse of `guarded`. */
export const unguarded = (cell: string): string =>
  cell.startsWith("'") && needsGuard(cell) ? cell.slice(1) : isEscaped(cell) ? JSON.parse(cell) : cell

/** The cell of a value, with its quotes. */
export const writeCell = (value: Schema.Json | undefined): string => {
  if (value === undefined) return ""
  if (value === null || typeof value === "number" || typeof value === "boolean") return String(value)
  const text = typeof value === "string" ? guarded(value) : JSON.stringify(value)
  const isPlain = !needsQuotes.test(text) && !number.test(text) && !/^(true|false|null|\\N|sep=)$/i.test(text)
  return isPlain ? text : `"${text.replaceAll('"', '""')}"`
}

// ---------------------------------------------------------------------------------------------------------------------
// Reading. First comes what an export would mean by a cell, and then what a person may mean.

const truths = new Map([
  ..."true yes y t 1 on wahr vrai verdadero verdadeiro vero waar".split(" ").map((word) => [word, true] as const),
  ..."false no n f 0 off falsch faux falso onwaar".split(" ").map((word) => [word, false] as const),
])

/** Where any text is allowed, only the exact spelling of another value counts as that value. */
const besideText = (text: string, shape: Shape, notation: Notation): Schema.Json => {
  if ((text === "true" || text === "false") && shape.allows("boolean")) return text === "true"
  if (!shape.allowsNumbers) return text
  const isLocal = notation.conventions.decimal !== undefined && /^-?\d+([.,]\d+)+$/.test(text)
  const plain = isLocal ? notation.number(text, false) : text
  if (plain === undefined || !number.test(plain) || !fitsNumber(plain)) return text
  return shape.allows("number") || Number.isSafeInteger(Number(plain)) ? Number(plain) : text
}

const numberIn = ({ isQuoted, text }: Cell, shape: Shape, notation: Notation): Schema.Json | undefined => {
  if (shape.allows("decimal") && /^(NaN|-?Infinity)$/.test(text)) return text
  const plain = notation.number(text, !shape.allows("number") && !shape.allows("decimal"))
  if (plain === undefined) return undefined
  if (shape.allowsNumbers && fitsNumber(plain) && !(isQuoted && shape.allowsDigits)) return Number(plain)
  if (!shape.allowsDigits) throw losesDigits(plain)
  return shape.allows("decimal") ? plain : wholeDigits(plain)
}

const expected = (shape: Shape): string =>
  [
    ...shape.allowsNumbers || shape.allowsDigits ? ["a number"] : shape.words.map(quoted),
    ...shape.allows("boolean") ? ["true", "false"] : [],
    ...shape.allows("array") ? ["a JSON array"] : [],
    ...shape.allows("object") ? ["a JSON object"] : [],
  ].join(" or ") || "allowed in this kind of row"

const asPeopleWrite = (cell: Cell, shape: Shape, notation: Notation): Schema.Json => {
  const { text } = cell
  const figure = shape.allowsNumbers || shape.allowsDigits ? numberIn(cell, shape, notation) : undefined
  const read = figure ?? (shape.allows("date-time") ? notation.time(text) : undefined)
  if (read !== undefined) return read
  const lower = text.toLowerCase()
  const [word, other] = new Set(shape.words.filter((word) => word.toLowerCase() === lower))
  if (word !== undefined && other === undefined) return word
  const truth = truths.get(lower)
  if (truth !== undefined && shape.allows("boolean")) return truth
  if (mayBeNested(text, shape)) return readJson(text, shape, notation)
  throw shape.allows("date-time") ? notATime(text) : new Unreadable(`${quoted(text)} is not ${expected(shape)}`)
}

const mayBeNested = (text: string, shape: Shape): boolean =>
  text.startsWith("[") ? shape.allows("array") : text.startsWith("{") && shape.allows("object")

/** An empty cell would rather leave its field out, and any other would rather be null. */
const ofMissing = (text: string, { isRequired, shape }: Field): Schema.Json | undefined => {
  if (shape.allows("null") && (isRequired || text !== "")) return null
  if (!isRequired) return undefined
  if (shape.isOption) return { _tag: "None" }
  if (text === "" && (shape.allows("string") || shape.words.includes(""))) return ""
  throw new Unreadable(`${text === "" ? "it is empty" : `${quoted(text)} means null`}, but the field needs a value`)
}

/** `text` is that of the cell, without its guard. */
const valueOf = (cell: Cell, text: string, shape: Shape, notation: Notation): Schema.Json => {
  const { isQuoted } = cell
  if (shape.allows("string") || shape.words.includes(text)) {
    if (mayBeNested(cell.text, shape) && isNested(cell.text)) return readJson(text, shape, notation)
    const value = isQuoted || text !== cell.text ? text : besideText(text, shape, notation)
    if (value !== text) notation.assume("text", () => `${text} is read as a ${typeof value}. A text needs quotes`)
    return value
  }
  if (shape.isOption && !/^\s*\{.*"_tag"/s.test(text)) {
    return { _tag: "Some", value: valueOf(cell, text, shape.inner, notation) }
  }
  // A word such as "True" must not hide the value that an export means.
  if (!isQuoted && (text === "true" || text === "false") && shape.allows("boolean")) return text === "true"
  return asPeopleWrite({ text: text.trim(), isQuoted }, shape, notation)
}

/** The value of a cell; `undefined` to leave its field out. Throws an `Unreadable`. */
export const readCell = (cell: Cell, field: Field, nulls: Nulls, isVerbatim: boolean): Schema.Json | undefined => {
  const { notation, shape, shape: { inner } } = field
  const text = isVerbatim ? cell.text : unguarded(cell.text)
  if (text !== cell.text) {
    notation.assume("guard", () => `${quoted(cell.text)} is read as ${quoted(text)}. To keep it, pass --verbatim`)
  }
  const mayBeText = inner.allows("string") || inner.words.includes(text)
  const isMissing = mayBeText ? nulls.isMissingText(cell, field) : nulls.isMissing(text.trim(), field)
  return isMissing ? ofMissing(text.trim(), field) : valueOf(cell, text, shape, notation)
}
