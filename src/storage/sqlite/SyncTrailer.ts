/**
 * Metadata stored with the last log entry of an append-only sync. It is in the same row as that entry, so the sync
 * writes one page, and a single entry takes one statement. That adds 90 bytes to a row, but a second page would add
 * about 10 µs to the 90 µs of processor time of a lone sync, and 3 to 7 % to the put of a lone client.
 *
 * @module
 */
import { Exit, Schema } from "effect"
import { Damage } from "./failures.ts"

/** A cell that is small enough for every trailer: its name and value. */
export type TrailerCell = readonly [name: string, value: number]

/** Whether a trailer can hold the value: a number that JSON does not change. */
export const fitsTrailer = (value: unknown): value is number =>
  typeof value === "number" && Number.isFinite(value) && !Object.is(value, -0)

const Encoded = Schema.fromJsonString(Schema.Struct({
  /** How many syncs there were, including this one. */
  syncs: Schema.Natural,
  /** The sum of the checksums of all other records. It includes the row `meta` as it was then. */
  sum: Schema.Natural,
  /** The cells that this and earlier trailers have set since the last sync that wrote them as rows. */
  cells: Schema.Array(Schema.Tuple([Schema.String, Schema.Finite])),
}))

/** The trailer of a sync. */
export type SyncTrailer = typeof Encoded.Type

const decode = Schema.decodeUnknownExit(Encoded)

/** Separates an entry from its trailer. JSON texts never contain it. */
const separator = "\n"

/**
 * The text of a row: an entry and a trailer. An entry without JSON has no text: `concat` throws then, and `+` would
 * not.
 */
export const withTrailer = (entry: string, trailer: SyncTrailer): string =>
  entry.concat(separator, JSON.stringify(trailer))

/** The entry in the text of a row. */
export const entryIn = (text: string): string => {
  const at = text.indexOf(separator)
  return at === -1 ? text : text.slice(0, at)
}

/** The trailer in the text of a row, if it has one. */
export const trailerIn = (text: string): SyncTrailer | undefined => {
  const at = text.indexOf(separator)
  if (at === -1) return undefined
  const decoded = decode(text.slice(at + 1))
  if (Exit.isFailure(decoded)) throw new Damage("the trailer of a sync is damaged")
  return decoded.value
}
