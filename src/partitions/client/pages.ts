/**
 * Merges the pages of several partitions.
 *
 * @module
 */
import { Array as Arr, Option } from "effect"
import type { Page } from "../../model/Table.ts"
import { compare, type Cursor } from "../../model/table/Key.ts"

/** The first rows of all pages together. It ends where the first of them does, since that one's next row is unknown. */
export const merged = <Row>(
  pages: ReadonlyArray<Page<Row> & { readonly positions: ReadonlyArray<Cursor> }>,
  limit: number,
  reverse = false,
): Page<Row> => {
  const order = (a: Cursor, b: Cursor) => (reverse ? -1 : 1) * (compare(a[0], b[0]) || compare(a[1], b[1]))
  const [end] = Arr.getSomes(pages.map(({ next }) => next)).sort(order)
  const known = pages.flatMap(({ positions, rows }) => Arr.zip(positions, rows))
    .filter(([position]) => end === undefined || order(position, end) <= 0)
    .sort(([a], [b]) => order(a, b))
  const next = known.length > limit ? known[limit - 1]?.[0] : end
  return { rows: known.slice(0, limit).map(([, row]) => row), next: Option.fromUndefinedOr(next) }
}
