/**
 * Reads ranges of keys.
 *
 * @module
 */
import { Schema } from "effect"
import * as Table from "../../model/Table.ts"
import { entriesOfRange, lengthOfRange } from "./limits.ts"
import { Entry } from "./model.ts"
import type { Store } from "./store.ts"

/**
 * A range of keys: those that start with `prefix`, from `from` up to but excluding `to`. Without any of these, all
 * keys.
 */
export interface Keys {
  readonly prefix?: string | undefined
  readonly from?: string | undefined
  readonly to?: string | undefined
}

/** A range, and the maximum number of entries, from 1 to 1,000. Default: 1,000. */
export interface RangeOf extends Keys {
  readonly limit?: number | undefined
}
/** The fields of `RangeOf`. */
export const rangeFields: {
  readonly prefix: Schema.optional<typeof Schema.String>
  readonly from: Schema.optional<typeof Schema.String>
  readonly to: Schema.optional<typeof Schema.String>
  readonly limit: Schema.optional<typeof Schema.Int>
} = {
  prefix: Schema.optional(Schema.String),
  from: Schema.optional(Schema.String),
  to: Schema.optional(Schema.String),
  limit: Schema.optional(Schema.Int),
}

/** The entries of a range, in the order of their keys. */
export const Range = Schema.Struct({
  entries: Schema.Array(Entry),
  /** The key from which to continue, or `null` if this is all. */
  next: Schema.NullOr(Schema.String),
  /** The revision of the store at the time of the read. Watch from the next revision to miss nothing. */
  revision: Schema.Natural,
}).annotate({ identifier: "Range" })
export type Range = typeof Range.Type

/** Reads a range. The result ends early at its limit, or when its values together are too long. */
export const range = (
  { entries }: Store,
  { from, limit = entriesOfRange.most, prefix, to }: RangeOf,
  revision: number,
): Range => {
  const found: Array<Entry> = []
  let length = 0
  for (const entry of Table.range(entries, { prefix, gte: from, lt: to })) {
    if (found.length === limit || length > lengthOfRange) return { entries: found, next: entry.key, revision }
    found.push(entry)
    length += entry.value.length
  }
  return { entries: found, next: null, revision }
}
