/**
 * Where the rows of a table and their indexes are: in the heap, or in a node's store.
 *
 * @module
 */
import type { Entry } from "./Index.ts"
import type { Key } from "./Key.ts"
import type { Span } from "./Range.ts"
import type { Visit } from "./tree.ts"

/** One version of the rows. In the order of a table's own keys, both keys of an entry are the same. */
export interface Contents<Row> {
  readonly size: number
  /** The indexes that have any row. */
  readonly indexNames: ReadonlyArray<string>
  get(key: Key): Row | undefined
  /** The same, but `undefined` if the row is only in a store. */
  peek(key: Key): Row | undefined
  /** The rows of a span that has no index. */
  rows(span: Span): Iterable<readonly [Key, Row]>
  /** The entries of a span that has one. */
  entries(span: Span): Iterable<Entry>
  first(span: Span): Entry | undefined
  count(span: Span): number
  /** Visits at most `most` rows from all over the table. */
  sample(most: number, visit: (key: Key, row: Row | undefined) => void): void
  /** A copy that its owner may change with `put`. O(1). */
  draft(): Contents<Row>
  /** Sets or removes a row of a draft. `before` is the row that has the key now. */
  put(key: Key, row: Row | undefined, before: Row | undefined): void
  /** Whether it can be compared with another version without reading all rows from a store. */
  isNear(other: Contents<Row>): boolean
  /** Visits the rows that differ from a version that is near, in order. */
  visitDifferences(before: Contents<Row>, visit: Visit<Key, Row>): void
}
