/**
 * The keys of rows and of indexes, their order, and ranges of them.
 *
 * @module
 */
import { Formatter, Schema } from "effect"
import type { Forms } from "../../internal/options.ts"

const Part = Schema.Union([Schema.String, Schema.Finite, Schema.Boolean])
/** A part of a key. Strings sort by their UTF-16 code units, and `false` comes before `true`. A number must be finite. */
export type Part = typeof Part.Type

/** One part, or several. Keys of several parts sort by their first part, then by their second, and so on. */
export const Key = Schema.Union([Part, Schema.NonEmptyArray(Part)])
export type Key = typeof Key.Type

const isPart = (value: unknown): value is Part =>
  typeof value === "string" || typeof value === "boolean" || Number.isFinite(value)

/** Whether a key has several parts. */
export const isTuple = (key: Key | undefined): key is Extract<Key, object> => Array.isArray(key)

const isKey = (value: unknown): value is Key =>
  isPart(value) || (Array.isArray(value) && value.length > 0 && value.every(isPart))

/** Returns a key. Throws if it is invalid: a single NaN would break the order of a whole table. */
export const checked = (key: Key | null | undefined, what: string): Key => {
  if (isKey(key)) return key
  throw new TypeError(
    `${what} is ${Formatter.format(key)}; use a string, a finite number, a boolean, or a tuple of those`,
  )
}

/** Parts of different types sort by the names of their types. */
const compareParts = (a: Part, b: Part): number => {
  // V8 compares known types in place, and others by a call.
  if (typeof a === "number" && typeof b === "number") return a === b ? 0 : a < b ? -1 : 1
  if (typeof a === "string" && typeof b === "string") return a === b ? 0 : a < b ? -1 : 1
  return a === b ? 0 : (typeof a === typeof b ? a < b : typeof a < typeof b) ? -1 : 1
}

/** Compares a key with a bound, which may leave out the last parts. Those do not count. */
const compareLeading = (key: Key, bound: Key): number => {
  if (typeof key !== "object") return typeof bound === "object" ? -1 : compareParts(key, bound)
  if (typeof bound !== "object") return 1
  for (let at = 0; at < bound.length; at++) {
    const part = key[at]
    const other = bound[at]
    const order = part === undefined || other === undefined ? -1 : compareParts(part, other)
    if (order !== 0) return order
  }
  return 0
}

/** The order of keys. */
export const compare = (a: Key, b: Key): number => {
  // Most keys are strings, and a put compares dozens.
  if (typeof a === "string" && typeof b === "string") return a < b ? -1 : a === b ? 0 : 1
  // A due index has times, and shares its tuples with the table.
  if (typeof a === "number" && typeof b === "number") return a < b ? -1 : a === b ? 0 : 1
  if (a === b) return 0
  return compareLeading(a, b) || (typeof a === "object" && typeof b === "object" ? a.length - b.length : 0)
}

/** Whether two keys are equal, or both are missing. */
export const isSame = (a: Key | undefined, b: Key | undefined): boolean =>
  a === undefined || b === undefined ? a === b : compare(a, b) === 0

/** 0 if a string starts with a string, or a key of several parts with these parts. Otherwise their order. */
const sideOfPrefix = (key: Key, prefix: Key): number =>
  typeof key === "string" && typeof prefix === "string" && key.startsWith(prefix) ? 0 : compareLeading(key, prefix)

/** A key as text. */
export const textOf = (key: Key): string => typeof key === "string" ? key : JSON.stringify(key)

// ---------------------------------------------------------------------------------------------------------------------
// Ranges of keys, and positions within them.

/** A key, or the first parts of one. */
export type Bound<K> = K extends readonly [...infer First, unknown]
  ? K | (First extends [] ? never : Bound<Readonly<First>>)
  : K

/** The start of a string, or the first parts of a key. */
export type Prefix<K> = K extends string ? string : K extends ReadonlyArray<unknown> ? Bound<K> : never

/**
 * The position of a row in a range. Clients can hold it between calls, and it stays valid when that row is changed or
 * removed. Every range accepts every cursor; one without an index continues after the key of the cursor's row.
 */
export const Cursor = Schema.Tuple([Key, Key])
export type Cursor = typeof Cursor.Type

/**
 * The rows whose keys meet all of these conditions. If a bound has only the first parts of a key, the other parts do not
 * count: `lte: ["b"]` includes `["b", 7]`.
 */
export interface Range<K> {
  readonly equals?: K | undefined
  readonly prefix?: Prefix<K> | undefined
  readonly gt?: Bound<K> | undefined
  readonly gte?: Bound<K> | undefined
  readonly lt?: Bound<K> | undefined
  readonly lte?: Bound<K> | undefined
  /** Whether to start with the highest key. Default: false. */
  readonly reverse?: boolean | undefined
  /** Continues after this position, in the direction of the range. */
  readonly after?: Cursor | undefined
}

/** A range of any table or index. */
export interface AnyRange extends Pick<Range<Key>, "reverse" | "after">, Partial<Record<Condition, Key | undefined>> {
  readonly index?: string | undefined
}

/** The options of a range, for `checkOptions`. */
export const rangeForms: Forms<AnyRange> = {
  index: "string",
  equals: "any",
  prefix: "any",
  gt: "any",
  gte: "any",
  lt: "any",
  lte: "any",
  reverse: "boolean",
  after: "any",
}

/** Negative if a position lies below a range, positive if it lies above, and otherwise 0. */
export type Side = (indexKey: Key, key: Key) => number

const conditions = ["equals", "prefix", "gt", "gte", "lt", "lte"] as const
type Condition = typeof conditions[number]

const sides: Record<Condition, (key: Key, bound: Key) => number> = {
  equals: compare,
  prefix: sideOfPrefix,
  gt: (key, bound) => compareLeading(key, bound) > 0 ? 0 : -1,
  gte: (key, bound) => compareLeading(key, bound) >= 0 ? 0 : -1,
  lt: (key, bound) => compareLeading(key, bound) < 0 ? 0 : 1,
  lte: (key, bound) => compareLeading(key, bound) <= 0 ? 0 : 1,
}

/** The Schema would take longer than the search that follows. */
const isCursor = (value: unknown): value is Cursor =>
  Array.isArray(value) && value.length === 2 && isKey(value[0]) && isKey(value[1])

let refusesCursorsOfIndexes = false

/** Runs a batch of commands. There, the cursor of an index kills a call that uses it without one, and old entries keep that outcome. */
export const asInCommands = <A>(run: () => A): A => {
  refusesCursorsOfIndexes = true
  try {
    return run()
  } finally {
    refusesCursorsOfIndexes = false
  }
}

/** Where a range continues. A client may send any cursor. In the order of a table's own keys, only the key of its row counts. */
export const positionOf = (after: Cursor, index: string | undefined): Cursor => {
  if (isCursor(after)) {
    if (index !== undefined || compare(after[0], after[1]) === 0) return after
    if (!refusesCursorsOfIndexes) return [after[1], after[1]]
  }
  throw new TypeError(
    `"after" of a range is ${Formatter.format(after)}; use the cursor in "next" of a page of the same index, ` +
      `without its Option, or "gt" for a key`,
  )
}

const sideOfCursor = ([lastIndexKey, lastKey]: Cursor, direction: number): Side => (indexKey, key) =>
  direction * (compare(indexKey, lastIndexKey) || compare(key, lastKey)) > 0 ? 0 : -direction

/** Where positions lie. If the conditions contradict each other, a position can be on both sides, and counts as below. */
export const sideOf = (range: AnyRange): Side => {
  const { after, index, reverse } = range
  const tests: Array<Side> = after === undefined ? [] : [sideOfCursor(positionOf(after, index), reverse ? -1 : 1)]
  for (const condition of conditions) {
    const bound = range[condition]
    if (bound === undefined) continue
    checked(bound, `"${condition}" of a range`)
    const side = sides[condition]
    tests.push((indexKey) => side(indexKey, bound))
  }
  const [only] = tests
  if (only !== undefined && tests.length === 1) return only
  return (indexKey, key) => {
    let found = 0
    for (const side of tests) {
      const order = side(indexKey, key)
      if (order < 0) return order
      found ||= order
    }
    return found
  }
}

/** A range that has been checked. */
export interface Span {
  readonly index: string | undefined
  readonly reverse: boolean
  readonly side: Side
  readonly range: AnyRange
}

/** Throws if the range is invalid. */
export const spanOf = (range: AnyRange): Span => ({
  index: range.index,
  reverse: range.reverse === true,
  side: sideOf(range),
  range: { ...range },
})

/** All rows, by their keys. */
export const all: Span = spanOf({})

/** The rows with a valid key in an index. Each change of a unique key needs this, and `spanOf` would take several times as long. */
export const spanAt = (index: string, equals: Key): Span => ({
  index,
  reverse: false,
  side: (indexKey) => compare(indexKey, equals),
  range: { equals },
})
