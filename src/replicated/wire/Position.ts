/**
 * The position of a watch.
 *
 * @module
 */
import { Schema } from "effect"

/**
 * A watch has received all changes up to this index. The epoch is that of the last change, if known. After a restore
 * from a backup the cluster uses the index again, but with another epoch.
 */
export const Position = Schema.Struct({ index: Schema.Natural, epoch: Schema.optional(Schema.Natural) })
export type Position = typeof Position.Type
