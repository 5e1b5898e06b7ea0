/**
 * What a snapshot says about the tables in a store. In the states, each of these has only its added rows.
 *
 * @module
 */
import { Schema } from "effect"
import { Key } from "../../../model/table/Key.ts"

const TableImage = Schema.Struct({
  service: Schema.String,
  path: Schema.Array(Schema.String),
  id: Schema.Natural,
  size: Schema.Natural,
  weight: Schema.Number,
  outdated: Schema.Natural,
  digest: Schema.Int,
  hidden: Schema.Array(Key),
})
/** A table: its place, the number of its base, its sums, and the keys of its hidden rows. */
export type TableImage = typeof TableImage.Type

/** The checkpoint, and its tables. */
export const StoreImage = Schema.Struct({
  name: Schema.String,
  parts: Schema.Natural,
  tables: Schema.Array(TableImage),
})
export type StoreImage = typeof StoreImage.Type
