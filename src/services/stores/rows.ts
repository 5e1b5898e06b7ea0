/**
 * What all stores do with the rows of their tables. Their Schemas are `unchecked`, so give rows no check that the type
 * checker cannot see.
 *
 * @module
 */
import { Iterable, Option } from "effect"
import * as Table from "../../model/Table.ts"

/**
 * Joins texts into one key, which starts with the key of its first texts. Rows and calls contain such keys, and old log
 * entries depend on their order, so it is not a tuple.
 */
export const keyOf = (...texts: ReadonlyArray<string>): string => texts.map((text) => `${text.length}:${text}`).join("")

/** The row with a key, if there is one. */
export const find = <Row, K extends Table.Key>(table: Table.Table<Row, K>, key: NoInfer<K>): Row | undefined =>
  Option.getOrUndefined(Table.get(table, key))

/** Removes these rows. */
export const without = <Row, K extends Table.Key, I extends Table.Indexes>(
  table: Table.Table<Row, K, I>,
  rows: Iterable<NoInfer<Row>>,
): Table.Table<Row, K, I> => Table.removeMany(table, Iterable.map(rows, (row) => Table.keyOf(table, row)))

/** The most rows that one call sweeps, so that it does not block a node. */
export const sweptRows = 1000

/** The first rows, at most `sweptRows`. */
export const sweep = <Row>(rows: Iterable<Row>): ReadonlyArray<Row> => Array.from(Iterable.take(rows, sweptRows))

/** The length after which an answer takes no further rows, in UTF-16 units. */
const answerLength = 4 * 2 ** 20

/** The first rows that fit into one answer, and at least one. */
export const fitting = <Row>(rows: Iterable<Row>, lengthOf: (row: Row) => number): ReadonlyArray<Row> => {
  let length = 0
  return Array.from(Iterable.takeWhile(rows, (row, index) => (length += lengthOf(row)) <= answerLength || index === 0))
}
