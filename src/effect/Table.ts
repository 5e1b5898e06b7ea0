/**
 * An immutable table with sorted indexes: the state of every store. A change costs O(log n).
 *
 * @module
 */
import { Iterable, Option, Record, Schema, SchemaTransformation } from "effect"
import type { ChangedRows } from "../model/digest/rows.ts"
import * as Digest from "../model/digest/rows.ts"
import { unchecked } from "../model/storable/Storable.ts"
import { SortedMap } from "../services/SortedMap.ts"

/**
 * Joins parts into a key. The key of the first parts is a prefix of it, and of no key with other first parts. Natural
 * numbers sort by their value.
 */
export const keyOf = (...parts: ReadonlyArray<string | number>): string =>
  parts.map((part) => typeof part === "string" ? `${part.length}:${part}` : String(part).padStart(16, "0")).join("")

/** The most rows that one call sweeps, so that it does not block a node. */
export const sweptRows = 1000

/** The first rows, for as long as they are due, and at most `sweptRows`. */
export const sweep = <Row>(rows: Iterable<Row>, isDue: (row: Row) => boolean = () => true): ReadonlyArray<Row> =>
  Array.from(Iterable.take(Iterable.takeWhile(rows, isDue), sweptRows))

/** The length after which an answer takes no further rows, in UTF-16 units. */
const answerLength = 4 * 2 ** 20

/** The first rows that fit into one answer, and at least one. */
export const fitting = <Row>(rows: Iterable<Row>, lengthOf: (row: Row) => number): ReadonlyArray<Row> => {
  let length = 0
  return Array.from(Iterable.takeWhile(rows, (row, index) => (length += lengthOf(row)) <= answerLength || index === 0))
}

/** How to find rows. */
export interface Keys<Row, Index extends string> {
  readonly key: (row: Row) => string
  /** The place of a row in each index, or `undefined` if the index leaves it out. Rows may share a place. */
  readonly indexes: { readonly [Name in Index]: (row: Row) => string | undefined }
}

/** For each index, the keys of its rows by their places. */
type Indexes<Index extends string> = { readonly [Name in Index]: SortedMap<string> }

function* within<A>(map: SortedMap<A>, prefix: string, from: string): Generator<A> {
  for (const [key, value] of map.from(from)) {
    if (!key.startsWith(prefix)) return
    yield value
  }
}

/** Rows by their keys. */
export class Table<Row, Index extends string> {
  readonly #keys: Keys<Row, Index>
  readonly #rows: SortedMap<Row>
  readonly #indexes: Indexes<Index>

  private constructor(keys: Keys<Row, Index>, rows: SortedMap<Row>, indexes: Indexes<Index>) {
    this.#keys = keys
    this.#rows = rows
    this.#indexes = indexes
  }

  static from<Row, Index extends string>(keys: Keys<Row, Index>, rows: ReadonlyArray<Row>): Table<Row, Index> {
    const keyed = rows.map((row) => [keys.key(row), row] as const)
    const indexes = Record.map(keys.indexes, (placeOf) =>
      SortedMap.from(keyed.flatMap(([key, row]) => {
        const place = placeOf(row)
        return place === undefined ? [] : [[place + key, key] as const]
      })))
    return new Table(keys, SortedMap.from(keyed), indexes)
  }

  /** Finds the rows that differ between two tables. */
  static readonly changed: ChangedRows = (now, before, visit) => {
    const rowsOf = (table: unknown) => table instanceof Table ? table.#rows : undefined
    SortedMap.changed(rowsOf(now), rowsOf(before), visit)
  }

  get size(): number {
    return this.#rows.size
  }

  get(key: string): Row | undefined {
    return this.#rows.get(key)
  }

  /** The rows whose keys have a prefix, in order, from a key on. */
  rows(prefix = "", from = prefix): Iterable<Row> {
    return within(this.#rows, prefix, from)
  }

  /** The rows whose places in an index have a prefix, in the order of that index. */
  by(index: Index, prefix = ""): Iterable<Row> {
    return Iterable.flatMapNullishOr(within(this.#indexes[index], prefix, prefix), (key) => this.get(key))
  }

  /** The first row of `by`. */
  first(index: Index, prefix = ""): Row | undefined {
    return Option.getOrUndefined(Iterable.head(this.by(index, prefix)))
  }

  /** Adds a row, or replaces the one with its key. */
  set(row: Row): Table<Row, Index> {
    const key = this.#keys.key(row)
    return new Table(this.#keys, this.#rows.set(key, row), this.#reindexed(key, row))
  }

  delete(key: string): Table<Row, Index> {
    return new Table(this.#keys, this.#rows.delete(key), this.#reindexed(key, undefined))
  }

  setAll(rows: Iterable<Row>): Table<Row, Index> {
    return Iterable.reduce<Row, Table<Row, Index>>(rows, this, (table, row) => table.set(row))
  }

  deleteAll(rows: Iterable<Row>): Table<Row, Index> {
    return Iterable.reduce<Row, Table<Row, Index>>(rows, this, (table, row) => table.delete(this.#keys.key(row)))
  }

  #reindexed(key: string, row: Row | undefined): Indexes<Index> {
    const old = this.get(key)
    return Record.map(this.#indexes, (index, name) => {
      const placeOf = this.#keys.indexes[name]
      const from = old === undefined ? undefined : placeOf(old)
      const to = row === undefined ? undefined : placeOf(row)
      if (from === to) return index
      const others = from === undefined ? index : index.delete(from + key)
      return to === undefined ? others : others.set(to + key, key)
    })
  }
}

/** The Schema of a table, and the table without rows. */
export interface Definition<Row, Index extends string> {
  readonly schema: Schema.Codec<Table<Row, Index>, unknown>
  readonly empty: Table<Row, Index>
}

/**
 * Defines a table. Its JSON is an array of the rows. Its Schema is `unchecked`, so give rows no check that the type checker
 * cannot see.
 */
export const define = <Row, Index extends string = never>(
  row: Schema.Codec<Row, unknown>,
  keys: Keys<Row, Index>,
): Definition<Row, Index> => ({
  empty: Table.from(keys, []),
  schema: Schema.Array(row).pipe(
    Schema.decodeTo(
      Schema.declare((input): input is Table<Row, Index> => input instanceof Table, Digest.rows(row, Table.changed)),
      SchemaTransformation.transform<Table<Row, Index>, ReadonlyArray<Row>>({
        decode: (rows) => Table.from(keys, rows),
        encode: (table) => Array.from(table.rows()),
      }),
    ),
  ).annotate(unchecked),
})
