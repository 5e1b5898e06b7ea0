/**
 * Gives equivalent values one canonical form.
 *
 * @module
 */
import { Chunk, Equal, Formatter, HashMap, HashSet, Option, Schema, type SchemaAST } from "effect"
import * as Log from "../../model/Log.ts"
import { isData } from "../../model/storable/freeze.ts"
import { isPlain } from "../../trace/json.ts"

/** An order for the keys of objects, and for the entries of collections, each of which has a key. */
interface Arrangement {
  keys(keys: Array<string>): ReadonlyArray<string>
  entries<A>(entries: Array<A>, keyOf: (entry: A) => unknown): ReadonlyArray<A>
}

/** Copies a value, with its objects and unordered collections arranged at any depth. */
const arrange = <A>(whole: A, how: Arrangement): A => {
  const elements = (all: Iterable<unknown>) => how.entries(Array.from(all, copy), (element) => element)
  const pairs = (all: Iterable<readonly [unknown, unknown]>) =>
    how.entries(Array.from(all, ([key, value]) => [copy(key), copy(value)] as const), ([key]) => key)
  const fields = (value: object) =>
    Object.fromEntries(how.keys(Object.keys(value)).map((key) => [key, copy(Reflect.get(value, key))]))
  const copy = (value: unknown): unknown => {
    if (typeof value !== "object" || value === null) return value
    if (Array.isArray(value)) return value.map(copy)
    if (Option.isOption(value)) return Option.map(value, copy)
    if (Log.isLog(value)) return Log.fromIterable(Array.from(value, copy), value.firstIndex)
    if (isPlain(value)) return fields(value)
    if (value instanceof Set) return new Set(elements(value))
    if (value instanceof Map) return new Map(pairs(value))
    // Entries whose hashes collide stay in the order in which they were added.
    if (HashSet.isHashSet(value)) return HashSet.fromIterable(elements(value))
    if (HashMap.isHashMap(value)) return HashMap.fromIterable(pairs(value))
    if (Chunk.isChunk(value)) return Chunk.map(value, copy)
    if (!isData(value) || value instanceof Error) return value
    return Object.setPrototypeOf(fields(value), Object.getPrototypeOf(value))
  }
  // Only orders change, so the type stays the same.
  return copy(whole) as A
}

/** The value with the order of all keys and entries reversed. */
export const reverse = <A>(value: A): A =>
  arrange(value, { keys: (keys) => keys.reverse(), entries: (entries) => entries.reverse() })

/**
 * The value with all keys and entries sorted. Of the entries with equal keys in a Set or a Map, only the last remains,
 * and `onTwin` is called with the key.
 */
export const normalise = <A>(value: A, onTwin?: (key: unknown) => void): A =>
  arrange(value, {
    keys: (keys) => keys.sort(),
    entries: (entries, keyOf) =>
      entries
        // For sorting only: the printed form of a class instance is enough.
        .map((entry) => ({ entry, key: keyOf(entry), text: text(keyOf(entry), Formatter.format) }))
        .sort((a, b) => a.text < b.text ? -1 : a.text > b.text ? 1 : 0)
        .filter(({ key, text }, i, all) => {
          const isTwin = all[i + 1]?.text === text && Equal.equals(all[i + 1]?.key, key)
          if (isTwin) onTwin?.(key)
          return !isTwin
        })
        .map(({ entry }) => entry),
  })

const refuse = (value: object): string => {
  throw new TypeError(`${value.constructor.name} is not plain data`)
}

/** A text that is equal for equal plain data and different otherwise: JSON with sorted keys. */
export const text = (value: unknown, other: (value: object) => string = refuse): string => {
  const inner = (part: unknown) => text(part, other)
  if (typeof value === "number" && !Number.isFinite(value)) return String(value)
  if (typeof value === "bigint") return `${value}n`
  if (typeof value === "function" || typeof value === "symbol") {
    throw new TypeError(`a ${typeof value} is not plain data`)
  }
  if (typeof value !== "object" || value === null) return JSON.stringify(value) ?? String(value)
  if (Array.isArray(value)) return `[${value.map(inner).join(",")}]`
  if (value instanceof Set) return `Set[${Array.from(value, inner).join(",")}]`
  if (value instanceof Map) return `Map[${Array.from(value, inner).join(",")}]`
  if (!isPlain(value)) return other(value)
  const fields = Object.keys(value).sort().map((key) => `${JSON.stringify(key)}:${inner(value[key])}`)
  return `{${fields.join(",")}}`
}

/** Encodes a value to JSON. Throws if the value does not match the Schema. */
export type Encode = (value: unknown) => Schema.Json

/** Makes an encoder from values of this Schema to JSON. */
export const encoder = (schema: Schema.Codec<unknown, unknown>, options?: SchemaAST.ParseOptions): Encode =>
  Schema.encodeUnknownSync(Schema.toCodecJson(schema), options)

/** Makes a decoder from JSON to values of this Schema. */
export const decoder = <A>(
  schema: Schema.Codec<A, unknown>,
  options?: SchemaAST.ParseOptions,
): (json: Schema.Json) => A => Schema.decodeUnknownSync(Schema.toCodecJson(schema), options)
