/**
 * What a snapshot says about the tables in a store. In the states, each of these has only its added rows.
 *
 * @module
 */
import { Schema } from "effect"
import type { Attachment } from "../../../model/RowStore.ts"
import { Key } from "../../../model/table/Key.ts"

/** A table: its place, the number of its base, its sums, and the keys of its hidden rows. */
export interface TableImage {
  readonly service: string
  readonly path: ReadonlyArray<string>
  readonly id: number
  readonly size: number
  readonly weight: number
  readonly outdated: number
  readonly digest: number
  readonly hidden: ReadonlyArray<Key>
}

/** The checkpoint, and its tables. */
export interface StoreImage extends Attachment {
  readonly tables: ReadonlyArray<TableImage>
}
export const StoreImage: Schema.Codec<StoreImage, unknown> = Schema.Struct({
  name: Schema.String,
  parts: Schema.Natural,
  tables: Schema.Array(Schema.Struct({
    service: Schema.String,
    path: Schema.Array(Schema.String),
    id: Schema.Natural,
    size: Schema.Natural,
    weight: Schema.Number,
    outdated: Schema.Natural,
    digest: Schema.Int,
    hidden: Schema.Array(Key),
  })),
})
