/**
 * Turns what a page passes into JSON. JavaScript may pass anything, and `JSON.stringify` would change some of it in silence.
 *
 * @module
 */
import { maxDepth } from "../replicated/wire/limits.ts"
import type { Query } from "../replicated/wire/messages.ts"

export type Json = Query["payload"]

const hasToJson = (value: object): value is { readonly toJSON: () => unknown } =>
  "toJSON" in value && typeof value.toJSON === "function"

/** A copy that later changes do not reach. Throws a `TypeError` if the value has no JSON. */
export const jsonOf = (value: unknown, path: string, depth = 0): Json => {
  if (value === undefined || value === null) return null
  if (typeof value === "string" || typeof value === "boolean") return value
  // Effect's Schemas have these forms too.
  if (typeof value === "number") return Number.isFinite(value) ? value : String(value)
  if (typeof value === "bigint") return String(value)
  if (depth >= maxDepth) {
    throw new TypeError(`${path.slice(0, 100)} contains itself, or nests deeper than ${maxDepth} levels`)
  }
  if (Array.isArray(value)) return Array.from(value, (item, at) => jsonOf(item, `${path}[${at}]`, depth + 1))
  if (typeof value === "object" && hasToJson(value)) return jsonOf(value.toJSON(), path, depth + 1)
  const kind = Object.prototype.toString.call(value).slice("[object ".length, -1)
  if (kind !== "Object") throw new TypeError(`${path} is a ${kind}: pass the JSON of its Schema`)
  const fields = Object.entries(value).filter(([, field]) => field !== undefined)
  return Object.fromEntries(fields.map(([name, field]) => [name, jsonOf(field, `${path}.${name}`, depth + 1)]))
}

/** A text that is the same for equal values, whatever the order of their fields. */
export const identityOf = (json: Json): string =>
  JSON.stringify(
    json,
    (_, value: unknown) =>
      typeof value === "object" && value !== null && !Array.isArray(value)
        ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1))
        : value,
  )
