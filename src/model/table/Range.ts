/**
 * Ranges of keys, and positions within them.
 *
 * @module
 */
import { Formatter, Schema } from "effect"
import { checked, compare, compareLeading, Key, startsWith } from "./Key.ts"

/** A key, or the first parts of one. */
export type Bound<K> = K extends readonly [...infer First, unknown]
  ? K | (First extends [] ? never : Bound<Readonly<First>>)
  : K

/** The start of a string, or the first parts of a key. */
export type Prefix<K> = K extends string ? string : K extends ReadonlyArray<unknown> ? Bound<K> : never

/**
 * The position of a row in a range. Clients can hold it between calls, and it stays valid when that row is changed or
 * removed.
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

/** Negative if a position lies below a range, positive if it lies above, and otherwise 0. */
export type Side = (indexKey: Key, key: Key) => number

const conditions = ["equals", "prefix", "gt", "gte", "lt", "lte"] as const
type Condition = typeof conditions[number]

const sides: Record<Condition, (key: Key, bound: Key) => number> = {
  equals: compare,
  prefix: (key, prefix) => startsWith(key, prefix) ? 0 : compare(key, prefix),
  gt: (key, bound) => compareLeading(key, bound) > 0 ? 0 : -1,
  gte: (key, bound) => compareLeading(key, bound) >= 0 ? 0 : -1,
  lt: (key, bound) => compareLeading(key, bound) < 0 ? 0 : 1,
  lte: (key, bound) => compareLeading(key, bound) <= 0 ? 0 : 1,
}

const isCursor = Schema.is(Cursor)

/** In the order of a table's own keys, both parts of a cursor are the same. */
const checkedCursor = (after: Cursor, index: string | undefined): Cursor => {
  if (isCursor(after) && (index !== undefined || compare(after[0], after[1]) === 0)) return after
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
  const tests: Array<Side> = after === undefined ? [] : [sideOfCursor(checkedCursor(after, index), reverse ? -1 : 1)]
  for (const condition of conditions) {
    const bound = range[condition]
    if (bound === undefined) continue
    checked(bound, `"${condition}" of a range`)
    tests.push((indexKey) => sides[condition](indexKey, bound))
  }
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
