/**
 * The type of a table.
 *
 * @module
 */
import type { Equal, Inspectable, Pipeable, Types } from "effect"
import type { Key } from "./Key.ts"
import { TableValue } from "./value.ts"

/** The type of the keys of each index, by its name. */
export type Indexes = { readonly [name: string]: Key }

/** The indexes of a table that has none, or whose indexes do not matter. */
export type NoIndexes = Record<never, never>

/** Immutable rows, sorted by keys of type `K`. Two tables are equal if their rows are. */
export interface Table<out Row, out K extends Key = Key, out I extends Indexes = NoIndexes>
  extends Iterable<Row>, Equal.Equal, Pipeable.Pipeable, Inspectable.Inspectable {
  /** Exists only as a type. */
  readonly "~synod/Table": {
    readonly _Row: Types.Covariant<Row>
    readonly _Key: Types.Covariant<K>
    readonly _Indexes: Types.Covariant<I>
  }
}

/** Whether a value is a table. */
export const isTable = (u: unknown): u is Table<unknown> => u instanceof TableValue
