/**
 * Former names for the states of the ready-made services.
 *
 * @module
 */
import type { Table } from "../model/Table.ts"

/** @deprecated Use `Table`, whose rows contain their keys. */
export type Pair<A> = readonly [key: string, value: A]

/** @deprecated Use `Table`. */
export type SortedMap<A> = Table<A, string>
