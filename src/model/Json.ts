/**
 * Checks and copies JSON values, faster than the general tools do.
 *
 * @module
 */
import { Predicate, Schema } from "effect"

/** Whether JSON is an array rather than an object. The type of `Array.isArray` does not recognize a read-only array. */
export const isArray: (json: Schema.JsonArray | Schema.JsonObject) => json is Schema.JsonArray = Array.isArray

/**
 * Whether a value is JSON: null, a boolean, a finite number, a string, or an array or plain object of these.
 * `Schema.is(Schema.Json)` gives the same answer but takes two to four times as long, because it remembers the objects
 * it has seen. This function does not, so a value that contains itself overflows the stack.
 */
export const isJson = (value: unknown): value is Schema.Json => {
  switch (typeof value) {
    case "string":
    case "boolean":
      return true
    case "number":
      return Number.isFinite(value)
    case "object":
      return value === null || (Array.isArray(value) ? areJson(value) : isPlain(value) && hasJson(value))
    default:
      return false
  }
}

const areJson = (values: ReadonlyArray<unknown>): boolean => {
  for (const value of values) if (!isJson(value)) return false
  return true
}

const isPlain = (value: object): value is { readonly [key: string]: unknown } => {
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === Object.prototype || prototype === null
}

const hasJson = (object: { readonly [key: string]: unknown }): boolean => {
  for (const key in object) if (!isJson(object[key])) return false
  return true
}

/** A copy of a JSON value that shares nothing with it. For a short value, `structuredClone` takes several times as long. */
export const copyOf = (json: unknown): unknown => {
  if (typeof json !== "object" || json === null) return json
  if (Array.isArray(json)) return json.map(copyOf)
  // A spread keeps a property named "__proto__" as a property, and an assignment then finds it.
  const copy: Record<string, unknown> = { ...json }
  for (const key in copy) if (typeof copy[key] === "object") copy[key] = copyOf(copy[key])
  return copy
}

/**
 * A value that is known to be JSON, because it was checked where it was made or parsed from JSON text. Two costs go
 * away:
 *
 * - `Schema.Json` walks through the whole value at each encoding. That takes an eighth of a put's CPU time under load.
 * - `Schema.Json` is a declaration. Effect does not compile a declaration or any Schema that contains one, and a
 *   compiled codec is several times as fast.
 */
export const CheckedJson: Schema.Codec<Schema.Json> = Schema.Any

/** Whether arrays and objects nest at most `levels` deep. It looks no deeper than that. */
export const nestsAtMost = (json: Schema.Json, levels: number): boolean => {
  if (typeof json !== "object" || json === null) return true
  if (levels === 0) return false
  if (isArray(json)) {
    for (const item of json) if (!nestsAtMost(item, levels - 1)) return false
  } else {
    for (const key in json) if (!nestsAtMost(json[key] ?? null, levels - 1)) return false
  }
  return true
}

const withSortedKeys = (_: string, value: unknown): unknown =>
  Predicate.isObject(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1)) : value

/** A text of JSON that is the same for any order of keys. Disks hold its hashes, so it must never change. */
export const sortedTextOf = (json: unknown): string => JSON.stringify(json, withSortedKeys)
