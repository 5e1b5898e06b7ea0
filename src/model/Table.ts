/**
 * Immutable rows with a key, indexes and ranges: the collection for a state that grows.
 *
 * Reading or changing a row costs O(log n) per index, and a change leaves the old table as it was. A replica checks and
 * compares only the rows that a call has changed.
 *
 * @example
 * ```ts
 * import { Table } from "@synod/synod"
 * import { Schema } from "effect"
 *
 * const Users = Table.schema(Schema.Struct({ id: Schema.Int, email: Schema.String }), {
 *   key: "id",
 *   unique: { email: "email" },
 * })
 *
 * const users = Table.empty(Users).pipe(Table.set({ id: 1, email: "ada@example.com" }))
 * const ada = Table.getBy(users, "email", "ada@example.com")
 * ```
 *
 * @module
 */
import { Function, Iterable, Option, Result, type Schema } from "effect"
import { checkOptions, type Forms } from "../internal/options.ts"
import { DuplicateKey } from "./table/Definition.ts"
import { type AnyRange, checked, compare, type Key, type Range, rangeForms, spanOf } from "./table/Key.ts"
import { type Page, pageOf, type Paging } from "./table/paging.ts"
import { definedBy } from "./table/schema.ts"
import { open, typed } from "./table/opening.ts"
import { type Indexes, isTable, type Table } from "./table/type.ts"
import { TableValue } from "./table/value.ts"

export * from "./table/type.ts"
export { type Bound, Cursor, type Key, type Part, type Prefix, type Range } from "./table/Key.ts"
export { Page, type PageSchema, Paging } from "./table/paging.ts"
export { DuplicateKey } from "./table/Definition.ts"
export {
  type Declaration,
  type DueField,
  type IndexesOf,
  type IndexFunctions,
  type IndexSelectors,
  type KeysOf,
  migrate,
  type Migrated,
  type Options,
  type OwnKey,
  schema,
  type TableSchema,
} from "./table/schema.ts"
export type { FieldOf, FieldsOf, KeyAt } from "./table/Selector.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Reading rows: by key, by index, in ranges and in pages.

/** A range of a table's keys, or of the keys of one of its indexes. */
export type Query<K, I> =
  | ({ readonly index?: undefined } & Range<K>)
  | { readonly [Name in keyof I]: { readonly index: Name } & Range<I[Name]> }[keyof I]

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
 * A view of the table whose reads take no lock in a transaction. Their results may be out of date when it commits, so
 * use it only for limits that need not be exact, as in `Table.weight(Table.unlocked(table))`.
 */
export const unlocked = <Row, K extends Key, I extends Indexes>(self: Table<Row, K, I>): Table<Row, K, I> =>
  open(self).observer?.hearsUnlocked === true ? self : typed(open(self).observedBy(undefined))

const byDueTime = spanOf({ index: "due" })

/** When the first row is due, or `undefined` if none ever is, as `deadlines.next` of a service returns it. */
export const nextDueMs = (self: Table<unknown, Key, { readonly due: number }>): number | undefined => {
  const table = open(self)
  if (table.observer !== undefined) table.first({ index: "due" })
  table.require("due")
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

const pageForms: Forms<AnyRange & Paging> = { ...rangeForms, limit: "any", until: "any" }

/** Only warns: handlers make queries, and an entry of an old log must keep its outcome. */
const queryOf = (subject: string, query: AnyRange | undefined): AnyRange => {
  checkOptions(subject, query, rangeForms, "none")
  return query === undefined ? {} : query
}

const rowsOf = (self: Table<unknown>, query?: AnyRange): Iterable<unknown> =>
  Iterable.map(open(self).within(queryOf("Table.range", query)), ([, row]) => row)

/**
 * The rows of a range, in order. They are read lazily, so taking a few costs O(log n) each.
 *
 * @example
 * ```ts
 * import { Table } from "@synod/synod"
 * import { Schema } from "effect"
 *
 * const Seats = Table.schema(Schema.Struct({ row: Schema.Int, number: Schema.Int, guest: Schema.String }), {
 *   key: ["row", "number"],
 *   indexes: { guest: "guest" },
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
  (self: Table<unknown>, query?: AnyRange) => open(self).keysWithin(queryOf("Table.keys", query)),
)

/** The number of rows in a range. O(log n), however many there are. */
export const count: {
  <K extends Key, I extends Indexes>(query: NoInfer<Query<K, I>>): (self: Table<unknown, K, I>) => number
  <K extends Key, I extends Indexes>(self: Table<unknown, K, I>, query: NoInfer<Query<K, I>>): number
} = Function.dual(2, (self: Table<unknown>, query: AnyRange) => open(self).count(queryOf("Table.count", query)))

/** The first row of a table, or of a range. */
export const first: {
  <K extends Key, I extends Indexes>(query: NoInfer<Query<K, I>>): <Row>(self: Table<Row, K, I>) => Option.Option<Row>
  <Row, K extends Key, I extends Indexes>(self: Table<Row, K, I>, query?: NoInfer<Query<K, I>>): Option.Option<Row>
} = Function.dual(
  isDataFirst,
  (self: Table<unknown>, query?: AnyRange) => Option.fromUndefinedOr(open(self).first(queryOf("Table.first", query))),
)

/**
 * The first `limit` rows of a range, and where to continue. The limit must be at least 1. With `until`, the page ends at that
 * cursor instead, and has up to four times as many rows.
 */
export const page: {
  <K extends Key, I extends Indexes>(
    query: NoInfer<Query<K, I>> & { readonly limit: number; readonly until?: Paging["until"] },
  ): <Row>(self: Table<Row, K, I>) => Page<Row>
  <Row, K extends Key, I extends Indexes>(
    self: Table<Row, K, I>,
    query: NoInfer<Query<K, I>> & { readonly limit: number; readonly until?: Paging["until"] },
  ): Page<Row>
} = Function.dual(2, (self: Table<unknown>, query: AnyRange & Paging): Page<unknown> => {
  checkOptions("Table.page", query, pageForms, "none")
  return pageOf(open(self).unread(query), query)
})

// ---------------------------------------------------------------------------------------------------------------------
// Making tables, and new versions of them.

/**
 * Makes a table of these rows. If two have the same key, the later one wins. Throws a `DuplicateKey` if they break a unique
 * index.
 */
export const fromIterable = <Row, K extends Key, I extends Indexes>(
  schema: Schema.Schema<Table<Row, K, I>>,
  rows: Iterable<NoInfer<Row>>,
): Table<Row, K, I> => typed(TableValue.of(definedBy(schema), rows, "replaced"))

/** Makes a table of these rows, like `fromIterable`. */
export const make = <Row, K extends Key, I extends Indexes>(
  schema: Schema.Schema<Table<Row, K, I>>,
  ...rows: ReadonlyArray<NoInfer<Row>>
): Table<Row, K, I> => fromIterable(schema, rows)

/** Makes a table without rows. */
export const empty = <Row, K extends Key, I extends Indexes>(
  schema: Schema.Schema<Table<Row, K, I>>,
): Table<Row, K, I> => fromIterable(schema, [])

const withRow = (table: TableValue, row: unknown): TableValue => table.changed(table.definition.keyOf(row), row)

const withoutKey = (table: TableValue, key: Key): TableValue => table.changed(checked(key, "the key"), undefined)

/**
 * Adds a row, or replaces the one with its key. Throws a `DuplicateKey` if another row has the same key in a unique index.
 * Where that is no bug, use `insert`, or ask `getBy` first.
 */
export const set: {
  <Row>(row: NoInfer<Row>): <K extends Key, I extends Indexes>(self: Table<Row, K, I>) => Table<Row, K, I>
  <Row, K extends Key, I extends Indexes>(self: Table<Row, K, I>, row: NoInfer<Row>): Table<Row, K, I>
} = Function.dual(2, (self: Table<unknown>, row: unknown) => withRow(open(self), row))

/** Sets several rows, one after another. */
export const setMany: {
  <Row>(rows: Iterable<NoInfer<Row>>): <K extends Key, I extends Indexes>(self: Table<Row, K, I>) => Table<Row, K, I>
  <Row, K extends Key, I extends Indexes>(self: Table<Row, K, I>, rows: Iterable<NoInfer<Row>>): Table<Row, K, I>
} = Function.dual(2, (self: Table<unknown>, rows: Iterable<unknown>) => Iterable.reduce(rows, open(self), withRow))

/** Adds a new row. Fails if another row has its key, or the same key in a unique index. */
export const insert: {
  <Row>(
    row: NoInfer<Row>,
  ): <K extends Key, I extends Indexes>(self: Table<Row, K, I>) => Result.Result<Table<Row, K, I>, DuplicateKey>
  <Row, K extends Key, I extends Indexes>(
    self: Table<Row, K, I>,
    row: NoInfer<Row>,
  ): Result.Result<Table<Row, K, I>, DuplicateKey>
} = Function.dual(2, (self: Table<unknown>, row: unknown) => {
  const table = open(self)
  const key = table.definition.keyOf(row)
  if (table.has(key)) return Result.fail(new DuplicateKey({ index: null, key }))
  try {
    return Result.succeed(table.changed(key, row))
  } catch (error) {
    if (error instanceof DuplicateKey) return Result.fail(error)
    throw error
  }
})

/** Replaces the row with a key, if there is one. Throws like `set`, and if the new row has another key. */
export const modify: {
  <Row, K extends Key>(
    key: NoInfer<K>,
    f: (row: NoInfer<Row>) => NoInfer<Row>,
  ): <I extends Indexes>(self: Table<Row, K, I>) => Table<Row, K, I>
  <Row, K extends Key, I extends Indexes>(
    self: Table<Row, K, I>,
    key: NoInfer<K>,
    f: (row: NoInfer<Row>) => NoInfer<Row>,
  ): Table<Row, K, I>
} = Function.dual(3, (self: Table<unknown>, key: Key, f: (row: unknown) => unknown) => {
  const table = open(self)
  const before = table.get(checked(key, "the key"))
  if (before === undefined) return table
  const row = f(before)
  if (row === undefined) throw new TypeError("the function of modify returned nothing; return the new row")
  const next = table.definition.keyOf(row)
  if (compare(next, key) === 0) return table.changed(next, row)
  const from = JSON.stringify(key)
  const to = JSON.stringify(next)
  throw new TypeError(`modify cannot change the key ${from} to ${to}; remove the row, and set the new one`)
})

/** Removes the row with a key. Returns the same table if there is none. */
export const remove: {
  <K extends Key>(key: NoInfer<K>): <Row, I extends Indexes>(self: Table<Row, K, I>) => Table<Row, K, I>
  <Row, K extends Key, I extends Indexes>(self: Table<Row, K, I>, key: NoInfer<K>): Table<Row, K, I>
} = Function.dual(2, (self: Table<unknown>, key: Key) => withoutKey(open(self), key))

/** Removes the rows with these keys. To remove a range, pass its `keys`. */
export const removeMany: {
  <K extends Key>(keys: Iterable<NoInfer<K>>): <Row, I extends Indexes>(self: Table<Row, K, I>) => Table<Row, K, I>
  <Row, K extends Key, I extends Indexes>(self: Table<Row, K, I>, keys: Iterable<NoInfer<K>>): Table<Row, K, I>
} = Function.dual(2, (self: Table<unknown>, keys: Iterable<Key>) => Iterable.reduce(keys, open(self), withoutKey))
