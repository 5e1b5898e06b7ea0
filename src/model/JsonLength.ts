/**
 * Estimates the length of a value's JSON without encoding it, to keep messages below the limits of a network. Encoding
 * and decoding a value does not change its estimate, so all replicas agree on it.
 *
 * @module
 */
import type { Schema } from "effect"
import { isArray } from "./Json.ts"

/**
 * Estimates the length of a value. Its JSON in UTF-8, with a comma, takes at most six bytes per unit, and about one
 * byte per unit for plain text. The cost is one step per value inside it, and a string counts as one value.
 */
export const of = (json: Schema.Json): number => {
  switch (typeof json) {
    case "string":
      return 1 + json.length
    case "number":
      return Number.isInteger(json) && Math.abs(json) < 10_000 ? 1 : 5
    case "object":
      return json === null ? 1 : 1 + ofChildren(json)
    default:
      return 1
  }
}

const ofChildren = (json: Schema.JsonArray | Schema.JsonObject): number => {
  if (isArray(json)) return ofAll(json)
  let length = 0
  for (const key in json) {
    const value = json[key]
    // JSON leaves out undefined properties, so the decoded value lacks this key.
    if (value !== undefined) length += 1 + key.length + of(value)
  }
  return length
}

/** What is left of a length after a value. It stops as soon as that is negative, so its cost is at most that length. */
export const leftAfter = (json: Schema.Json | undefined, length: number): number => {
  if (typeof json !== "object" || json === null) return json === undefined ? length : length - of(json)
  let left = length - 1
  if (isArray(json)) {
    for (const item of json) if ((left = leftAfter(item, left)) < 0) break
    return left
  }
  for (const key in json) {
    if (json[key] !== undefined && (left = leftAfter(json[key], left - 1 - key.length)) < 0) break
  }
  return left
}

/** How many numbers a value has for which the estimate is 5. The JSON of each, with a comma, may take only 4 bytes. */
const longNumbersIn = (json: Schema.Json | undefined): number =>
  typeof json === "object" && json !== null
    ? Object.values(json).reduce((sum: number, child) => sum + longNumbersIn(child), 0)
    : Number(typeof json === "number" && of(json) > 1)

/** Whether the JSON of a value is sure to have more bytes than this. */
export const exceeds = (json: Schema.Json, bytes: number): boolean => {
  const excess = of(json) - bytes
  return excess > bytes / 4 || (excess > 0 && excess > longNumbersIn(json))
}

/** The estimated length of several values together. */
export const ofAll = (all: ReadonlyArray<Schema.Json>): number => {
  let length = 0
  for (const json of all) length += of(json)
  return length
}

/** How many of these values fit into `max`, taken in order. At least one, unless there are none. */
export const fitting = <A>(all: ReadonlyArray<A>, lengthOf: (one: A) => number, max: number): number => {
  let length = 0
  let count = 0
  for (const one of all) {
    length += lengthOf(one)
    if (length > max && count > 0) return count
    count++
  }
  return count
}
