/**
 * Makes tables, and new versions of them.
 *
 * @module
 */
import { Function, Iterable, Result, type Schema } from "effect"
import { DuplicateKey } from "./Definition.ts"
import { checked, compare, type Key } from "./Key.ts"
import { open, typed } from "./opening.ts"
import { definedBy } from "./schema.ts"
import type { Indexes, Table } from "./type.ts"
import { TableValue } from "./value.ts"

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
  const [from, to] = [JSON.stringify(key), JSON.stringify(next)]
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
