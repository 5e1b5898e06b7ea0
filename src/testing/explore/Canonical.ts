/**
 * Gives equivalent values one canonical form: values that differ only in the order of their entries, or in the names of
 * nodes.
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
 * and `onDuplicate` is called with the key.
 */
export const normalise = <A>(value: A, onDuplicate?: (key: unknown) => void): A =>
  arrange(value, {
    keys: (keys) => keys.sort(),
    entries: (entries, keyOf) =>
      entries
        // For sorting only: the printed form of a class instance is enough.
        .map((entry) => ({ entry, key: keyOf(entry), text: text(keyOf(entry), Formatter.format) }))
        .sort((a, b) => a.text < b.text ? -1 : a.text > b.text ? 1 : 0)
        .filter(({ key, text }, i, all) => {
          const isDuplicate = all[i + 1]?.text === text && Equal.equals(all[i + 1]?.key, key)
          if (isDuplicate) onDuplicate?.(key)
          return !isDuplicate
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

export const encoder = (schema: Schema.Codec<unknown, unknown>, options?: SchemaAST.ParseOptions): Encode =>
  Schema.encodeUnknownSync(Schema.toCodecJson(schema), options)

// ---------------------------------------------------------------------------------------------------------------------
// Finds out whether the order of keys and entries matters to a model.
//
// A handler sees records, Sets and Maps in the order in which they were built, as in a node. Most models never depend
// on that order, so values that differ only in it count as one. To check that, each handler and predicate that gets
// such a value also runs on its reverse. This is decided by topic: a field of a role or of a type of message.

/** The name of a role or the tag of a message, and how to encode such values. */
interface ValueType {
  readonly name: string
  readonly encode: Encode
}

/** A state or a message with one field reversed, by the topic of that field. */
export type Reversals<A> = ReadonlyMap<string, A>

const refuseDuplicate = (key: unknown): never => {
  throw new Error(
    `a Set or a Map holds ${Formatter.format(key)} twice, because it compares objects by identity; ` +
      "use a HashSet or a HashMap, or strings as keys",
  )
}

/** A copy of a state or a message with one field replaced. */
const withField = <A extends object>(value: A, field: string, to: unknown): A =>
  Object.setPrototypeOf({ ...value, [field]: to }, Object.getPrototypeOf(value))

/** What one exploration knows about orders. */
export class Orders {
  /** The topics whose order has changed a result, although it is not among the distinct ones. */
  readonly read = new Set<string>()
  /** The topics whose orders count as different, or the model's own decision for all topics. */
  private readonly distinct: ReadonlyArray<string> | boolean
  /** Whether any value was taken for one in another order. */
  private areMerged = false
  private isWatching: boolean

  constructor(distinct: ReadonlyArray<string> | boolean) {
    this.distinct = distinct
    this.isWatching = typeof distinct !== "boolean"
  }

  /** Whether the exploration may have missed behaviours, and must start again with more distinct topics. */
  get matter(): boolean {
    return this.areMerged && this.read.size > 0
  }

  /** The value as JSON, and a text that is equal for values that count as one. */
  identify(value: object, { encode, name }: ValueType): { readonly json: Schema.Json; readonly identity: string } {
    const kept = Object.entries(value).filter(([field]) => this.isDistinct(`${name}.${field}`))
    const json = encode(
      kept.reduce((all, [field, own]) => withField(all, field, own), normalise(value, refuseDuplicate)),
    )
    return { json, identity: kept.length > 0 ? JSON.stringify(json) : text(json) }
  }

  /** Notes that a value was taken for a known one. */
  merge(value: object, known: object, reversals: () => Reversals<object>, { encode }: ValueType): void {
    if (!this.isWatching || this.areMerged || reversals().size === 0) return
    this.areMerged = JSON.stringify(encode(value)) !== JSON.stringify(encode(known))
  }

  /** Returns a function that computes the value's reversals once. */
  reversals<A extends object>(value: A, sort: ValueType): () => Reversals<A> {
    let known: Reversals<A> | undefined
    return () => this.isWatching ? known ??= new Map(this.reversed(value, sort)) : new Map()
  }

  /** Compares the result of a handler or a predicate with its result on values whose topic is reversed. */
  compare<A>(topic: string, result: A, onReversed: () => A): void {
    try {
      if (!this.read.has(topic) && onReversed() !== result) this.read.add(topic)
    } catch {
      this.read.add(topic)
    }
  }

  /** Runs steps that are not part of the search. */
  unwatched<A>(run: () => A): A {
    const { isWatching } = this
    this.isWatching = false
    try {
      return run()
    } finally {
      this.isWatching = isWatching
    }
  }

  private isDistinct(topic: string): boolean {
    return typeof this.distinct === "boolean" ? this.distinct : this.distinct.includes(topic)
  }

  private *reversed<A extends object>(value: A, { encode, name }: ValueType): Generator<readonly [string, A]> {
    const spelling = JSON.stringify(encode(value))
    if (JSON.stringify(encode(reverse(value))) === spelling) return
    for (const [field, own] of Object.entries(value)) {
      if (typeof own !== "object" || this.isDistinct(`${name}.${field}`)) continue
      const reversal = withField(value, field, reverse(own))
      if (JSON.stringify(encode(reversal)) !== spelling) yield [`${name}.${field}`, reversal]
    }
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Exchanges the names of nodes in plain data.

/** Maps names to the names that replace them. Names that it does not contain stay the same. */
export type Renaming = ReadonlyMap<string, string>

/** Replaces every string that equals a node's name, including keys of objects. */
export const rename = <A>(data: A, to: Renaming): A => {
  const renamed = (value: unknown): unknown => {
    if (typeof value === "string") return to.get(value) ?? value
    if (typeof value !== "object" || value === null) return value
    if (Array.isArray(value)) return value.map(renamed)
    if (value instanceof Set) return new Set(Array.from(value, renamed))
    if (value instanceof Map) return new Map(Array.from(value, ([key, field]) => [renamed(key), renamed(field)]))
    return Object.fromEntries(Object.entries(value).map(([key, field]) => [to.get(key) ?? key, renamed(field)]))
  }
  // Only names are replaced, so the shape stays the same.
  return renamed(data) as A
}

/** Every permutation of the names within each set; the first one changes nothing. */
export const permutations = (sets: ReadonlyArray<ReadonlyArray<string>>): ReadonlyArray<Renaming> =>
  sets.reduce<ReadonlyArray<Renaming>>(
    (renamings, names) =>
      orders(names).flatMap((order) =>
        renamings.map((renaming) =>
          new Map([...renaming, ...names.map((name, i) => [name, order[i] ?? name] as const)])
        )
      ),
    [new Map()],
  )

const orders = (names: ReadonlyArray<string>): ReadonlyArray<ReadonlyArray<string>> =>
  names.length <= 1 ? [names] : names.flatMap((name, i) => orders(names.toSpliced(i, 1)).map((rest) => [name, ...rest]))
