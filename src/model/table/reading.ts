/**
 * Reads rows of a table: by key, by index, in ranges and in pages.
 *
 * @module
 */
import { Function, Iterable, Option } from "effect"
import { type AnyRange, checked, type Cursor, type Key, type Range, spanOf } from "./Key.ts"
import { open, typed } from "./opening.ts"
import { type Indexes, isTable, type Table } from "./type.ts"

/** A range of a table's keys, or of the keys of one of its indexes. */
export type Query<K, I> =
  | ({ readonly index?: undefined } & Range<K>)
  | { readonly [Name in keyof I]: { readonly index: Name } & Range<I[Name]> }[keyof I]

/** The first rows of a range. */
export interface Page<out Row> {
  readonly rows: ReadonlyArray<Row>
  /** If the range has more rows, pass this as `after` to get them. */
  readonly next: Option.Option<Cursor>
}

const isDataFirst = (args: IArguments): boolean => args.length > 1 || isTable(args[0])

/** The number of rows. O(1). */
export const size = (self: Table<unknown>): number => open(self).consulted().size

/** Whether a table has no rows. */
export const isEmpty = (self: Table<unknown>): boolean => {
  const table = open(self)
  // A transaction then locks the table only up to its first row.
  return table.observer === undefined ? table.size === 0 : table.first({}) === undefined
}

/** The sum of the option `weight` over all rows. O(1). */
export const weight = (self: Table<unknown>): number => open(self).consulted().weight

/**
 * The same rows, for reads that take no lock in a transaction. Their results may be out of date when it commits, so use it
 * only for limits that need not be exact, as in `Table.weight(Table.unlocked(table))`.
 */
export const unlocked = <Row, K extends Key, I extends Indexes>(self: Table<Row, K, I>): Table<Row, K, I> =>
  typed(open(self).observedBy(undefined))

const byDueTime = spanOf({ index: "due" })

/** When the first row is due, or `undefined` if none ever is, as `deadlines.next` of a service returns it. */
export const nextDueMs = (self: Table<unknown, Key, { readonly due: number }>): number | undefined => {
  const table = open(self)
  if (table.observer !== undefined) table.first({ index: "due" })
  const time = table.firstIn(byDueTime)?.indexKey
  return time === undefined ? undefined : Number(time)
}

/** The key that a row has, or would have, in a table. */
export const keyOf: {
  <Row>(row: Row): <K extends Key>(self: Table<Row, K>) => K
  <Row, K extends Key>(self: Table<Row, K>, row: NoInfer<Row>): K
} = Function.dual(2, (self: Table<unknown>, row: unknown) => open(self).definition.keyOf(row))

const find = (self: Table<unknown>, key: Key): unknown => open(self).get(checked(key, "the key"))

/** The row with a key. */
export const get: {
  <K extends Key>(key: NoInfer<K>): <Row>(self: Table<Row, K>) => Option.Option<Row>
  <Row, K extends Key>(self: Table<Row, K>, key: NoInfer<K>): Option.Option<Row>
} = Function.dual(2, (self: Table<unknown>, key: Key) => Option.fromUndefinedOr(find(self, key)))

/** Whether a table has a row with a key. */
export const has: {
  <K extends Key>(key: NoInfer<K>): (self: Table<unknown, K>) => boolean
  <K extends Key>(self: Table<unknown, K>, key: NoInfer<K>): boolean
} = Function.dual(2, (self: Table<unknown>, key: Key) => open(self).has(checked(key, "the key")))

/** The row with a key in an index. If several rows have it, this is the one with the lowest key of its own. */
export const getBy: {
  <I extends Indexes, Name extends keyof I>(
    index: Name,
    key: NoInfer<I[Name]>,
  ): <Row>(self: Table<Row, Key, I>) => Option.Option<Row>
  <Row, I extends Indexes, Name extends keyof I>(
    self: Table<Row, Key, I>,
    index: Name,
    key: NoInfer<I[Name]>,
  ): Option.Option<Row>
} = Function.dual(
  3,
  (self: Table<unknown>, index: string, key: Key) =>
    Option.fromUndefinedOr(open(self).getBy(index, checked(key, "the key"))),
)

const rowsOf = (self: Table<unknown>, query: AnyRange = {}): Iterable<unknown> =>
  Iterable.map(open(self).within(query), ([, row]) => row)

/**
 * The rows of a range, in order. They are read lazily, so taking a few costs O(log n) each.
 *
 * @example
 * ```ts
 * import { Table } from "@synod/synod"
 * import { Schema } from "effect"
 *
 * const Seats = Table.schema(Schema.Struct({ row: Schema.Int, number: Schema.Int, guest: Schema.String }), {
 *   key: ({ number, row }) => [row, number],
 *   indexes: { guest: ({ guest }) => guest },
 * })
 * const seats = Table.make(Seats, { row: 1, number: 4, guest: "Tony" }, { row: 2, number: 1, guest: "Edsger" })
 *
 * const firstRowFromTheRight = Table.range(seats, { prefix: [1], reverse: true })
 * const ofTony = Table.range(seats, { index: "guest", equals: "Tony" })
 * ```
 */
export const range: {
  <K extends Key, I extends Indexes>(query: NoInfer<Query<K, I>>): <Row>(self: Table<Row, K, I>) => Iterable<Row>
  <Row, K extends Key, I extends Indexes>(self: Table<Row, K, I>, query: NoInfer<Query<K, I>>): Iterable<Row>
} = Function.dual(2, rowsOf)

/** The keys of all rows, or of the rows in a range, in order. */
export const keys: {
  <K extends Key, I extends Indexes>(query: NoInfer<Query<K, I>>): (self: Table<unknown, K, I>) => Iterable<K>
  <K extends Key, I extends Indexes>(self: Table<unknown, K, I>, query?: NoInfer<Query<K, I>>): Iterable<K>
} = Function.dual(
  isDataFirst,
  (self: Table<unknown>, query: AnyRange = {}) => open(self).keysWithin(query),
)

/** The number of rows in a range. O(log n), however many there are. */
export const count: {
  <K extends Key, I extends Indexes>(query: NoInfer<Query<K, I>>): (self: Table<unknown, K, I>) => number
  <K extends Key, I extends Indexes>(self: Table<unknown, K, I>, query: NoInfer<Query<K, I>>): number
} = Function.dual(2, (self: Table<unknown>, query: AnyRange) => open(self).count(query))

/** The first row of a table, or of a range. */
export const first: {
  <K extends Key, I extends Indexes>(query: NoInfer<Query<K, I>>): <Row>(self: Table<Row, K, I>) => Option.Option<Row>
  <Row, K extends Key, I extends Indexes>(self: Table<Row, K, I>, query?: NoInfer<Query<K, I>>): Option.Option<Row>
} = Function.dual(
  isDataFirst,
  (self: Table<unknown>, query: AnyRange = {}) => Option.fromUndefinedOr(open(self).first(query)),
)

/** The first `limit` rows of a range, and where to continue. The limit must be at least 1. */
export const page: {
  <K extends Key, I extends Indexes>(
    query: NoInfer<Query<K, I>> & { readonly limit: number },
  ): <Row>(self: Table<Row, K, I>) => Page<Row>
  <Row, K extends Key, I extends Indexes>(
    self: Table<Row, K, I>,
    query: NoInfer<Query<K, I>> & { readonly limit: number },
  ): Page<Row>
} = Function.dual(2, (self: Table<unknown>, query: AnyRange & { readonly limit: number }): Page<unknown> => {
  const { limit } = query
  if (!Number.isInteger(limit) || limit < 1) {
    throw new RangeError(`the limit of a page is ${limit}; use a whole number from 1 on`)
  }
  const rows: Array<unknown> = []
  let last: Cursor | undefined
  for (const [position, row] of open(self).within(query)) {
    if (rows.length === limit) return { rows, next: Option.fromUndefinedOr(last) }
    rows.push(row)
    last = position
  }
  return { rows, next: Option.none() }
})
