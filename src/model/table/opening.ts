/**
 * Converts between a table's public type and its implementation.
 *
 * @module
 */
import { Schema } from "effect"
import type { Key } from "./Key.ts"
import type { Indexes, Table } from "./type.ts"
import { TableValue } from "./value.ts"

/** The implementation of a table. */
export const open = (table: Table<unknown>): TableValue => {
  if (table instanceof TableValue) return table
  throw new TypeError(
    Schema.isSchema(table)
      ? "this is a Schema, not a table; make a table with Table.empty(schema)"
      : "this is not a table; make one with Table.empty or Table.fromIterable",
  )
}

/** Gives a table the types of its Schema. They hold because it gets its rows only from functions with the same types. */
export const typed = <Row, K extends Key, I extends Indexes>(table: Iterable<unknown>): Table<Row, K, I> =>
  table as Table<Row, K, I>
