/**
 * Converts plain data to readable JSON, close to what its Schema would produce.
 *
 * @module
 */
import { Option, type Schema } from "effect"
import * as Log from "../model/Log.ts"
import { LongText } from "../model/Text.ts"

/**
 * Longer texts are cut to this many characters. A state's image, for example, would fill the file and tell a reader
 * nothing.
 */
const maxText = 200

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
      return value.length <= maxText ? value : `${value.slice(0, maxText)}… (${value.length} characters)`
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

const inOrder = (json: Schema.Json): Schema.Json => {
  if (typeof json !== "object" || json === null) return json
  if (Array.isArray(json)) return json.map(inOrder)
  return Object.fromEntries(
    Object.entries(json).sort(([a], [b]) => a < b ? -1 : 1).map(([key, of]) => [key, inOrder(of)]),
  )
}

/** Text that is equal for equal JSON, whatever the order of its fields. */
export const textOf = (json: Schema.Json): string => JSON.stringify(inOrder(json))
