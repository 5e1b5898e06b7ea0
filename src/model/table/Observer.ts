/**
 * Hears what a handler reads of a table, so that a transaction can lock just that.
 *
 * @module
 */
import type { Key } from "./Key.ts"
import type { AnyRange, Cursor } from "./Range.ts"

/** A range that is being read. */
export interface Scan {
  readonly range: AnyRange
  /** The last position that was read, unless the reader has come to the end of the range. */
  last: Cursor | undefined
}

/** Observes a table, and all versions that are made from it. */
export interface Observer {
  readonly read: (key: Key) => void
  readonly scanned: (scan: Scan) => void
}

/** Passes rows on, and tells the observer how far they have been read. */
export function* scanning<Placed extends readonly [position: Cursor, row: unknown]>(
  observer: Observer,
  range: AnyRange,
  rows: Iterable<Placed>,
): Generator<Placed> {
  const scan: Scan = { range: { ...range }, last: undefined }
  observer.scanned(scan)
  for (const placed of rows) {
    scan.last = placed[0]
    yield placed
  }
  scan.last = undefined
}
