/**
 * Converts plain data to readable JSON, close to what its Schema would produce, and finds what has changed in it.
 *
 * @module
 */
import { Option, Schema } from "effect"
import { sortedTextOf } from "../model/Json.ts"
import * as Log from "../model/Log.ts"
import { LongText } from "../model/Text.ts"
import { maxTextLength } from "./limits.ts"

/** Whether a value is an object without a class. */
export const isPlain = (value: unknown): value is { readonly [field: string]: unknown } => {
  if (typeof value !== "object" || value === null) return false
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === Object.prototype || prototype === null
}

const fieldsOf = (value: object): Schema.Json =>
  Object.fromEntries(
    Object.entries(value).flatMap(([field, inner]) => inner === undefined ? [] : [[field, toJson(inner)]]),
  )

/**
 * Converts a value to JSON. Sets become arrays, Maps arrays of pairs, and logs `{ firstIndex, entries }`. Missing
 * values become `null`, and numbers that JSON lacks become text. A long text is cut, and its length is added.
 */
export const toJson = (value: unknown): Schema.Json => {
  switch (typeof value) {
    case "string":
      return value.length <= maxTextLength ? value : `${value.slice(0, maxTextLength)}… (${value.length} characters)`
    case "boolean":
      return value
    case "number":
      return Number.isFinite(value) ? value : String(value)
    case "undefined":
      return null
    case "object":
      if (value === null) return null
      // It may lie on a disk.
      if (value instanceof LongText) return "a long text"
      if (Log.isLog(value)) return { firstIndex: value.firstIndex, entries: Array.from(value, toJson) }
      if (Option.isOption(value)) {
        return Option.isSome(value) ? { _tag: "Some", value: toJson(value.value) } : { _tag: "None" }
      }
      if (Array.isArray(value) || value instanceof Set || value instanceof Map) return Array.from(value, toJson)
      if (ArrayBuffer.isView(value)) return `${value.byteLength} bytes`
      return fieldsOf(value)
    default:
      return String(value)
  }
}

/** Text that is equal for equal JSON, whatever the order of its fields. */
export const textOf: (json: Schema.Json) => string = sortedTextOf

// ---------------------------------------------------------------------------------------------------------------------
// Finds what has changed in plain data, so that each step of a trace records only the difference.

/** The path to a part of plain data: field names and array indices. */
export type Path = ReadonlyArray<string | number>

/**
 * The new value at a path. Without a value, the field was removed; for an array element, so were all elements after it.
 */
export const Change = Schema.Struct({
  path: Schema.Array(Schema.Union([Schema.String, Schema.Natural])),
  value: Schema.optionalKey(Schema.Json),
})
export type Change = typeof Change.Type

type Fields = { readonly [field: string]: unknown }

/**
 * The changes that turn the JSON of one value into that of another. Parts that both values share (`===`) are skipped.
 * For logs, the cost follows the difference.
 */
export const diff = (before: unknown, after: unknown): ReadonlyArray<Change> => {
  const changes: Array<Change> = []
  collect(before, after, [], changes)
  return changes
}

const collect = (before: unknown, after: unknown, path: Path, into: Array<Change>): void => {
  if (before === after) return
  if (Log.isLog(before) && Log.isLog(after)) return collectLog(before, after, path, into)
  if (Array.isArray(before) && Array.isArray(after)) return collectArray(before, after, path, into)
  if (isPlain(before) && isPlain(after)) return collectFields(before, after, path, into)
  const value = toJson(after)
  if (JSON.stringify(toJson(before)) !== JSON.stringify(value)) into.push({ path, value })
}

/** The value of the object's own field. Inherited properties do not count. */
const own = (fields: Fields, field: string): unknown => Object.hasOwn(fields, field) ? fields[field] : undefined

const collectFields = (before: Fields, after: Fields, path: Path, into: Array<Change>): void => {
  // If the tags differ, fields with the same name do not mean the same.
  if (before._tag !== after._tag) return void into.push({ path, value: toJson(after) })
  for (const field in after) {
    if (after[field] !== undefined) collect(own(before, field), after[field], [...path, field], into)
  }
  for (const field in before) {
    if (before[field] !== undefined && own(after, field) === undefined) into.push({ path: [...path, field] })
  }
}

const collectArray = (
  before: ReadonlyArray<unknown>,
  after: ReadonlyArray<unknown>,
  path: Path,
  into: Array<Change>,
): void => {
  const common = Math.min(before.length, after.length)
  const own: Array<Change> = []
  for (let index = 0; index < common; index++) collect(before[index], after[index], [...path, index], own)
  for (let index = common; index < after.length; index++) {
    own.push({ path: [...path, index], value: toJson(after[index]) })
  }
  if (after.length < before.length) own.push({ path: [...path, after.length] })
  if (own.length > 1 && own.length > after.length / 2) into.push({ path, value: toJson(after) })
  else into.push(...own)
}

/** A log is encoded as `{ firstIndex, entries }`. */
const collectLog = (before: Log.Log<unknown>, after: Log.Log<unknown>, path: Path, into: Array<Change>): void => {
  const change = Log.diff(before, after)
  if (change === undefined) return
  if (before.firstIndex !== after.firstIndex) return void into.push({ path, value: toJson(after) })
  const inEntries = (index: number) => [...path, "entries", index - after.firstIndex]
  if (after.endIndex < before.endIndex) into.push({ path: inEntries(after.endIndex) })
  for (const { index, value } of change.writes) {
    const old = Log.get(before, index)
    if (index < Math.min(before.endIndex, after.endIndex)) collect(old, value, inEntries(index), into)
    else into.push({ path: inEntries(index), value: toJson(value) })
  }
}
