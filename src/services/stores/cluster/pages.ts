/**
 * Cuts rows into pages, so that no answer is long and no call holds up a node.
 *
 * @module
 */
import { sweptRows } from "../rows.ts"

/** The length after which a page takes no further rows, in UTF-16 units. */
const pageLength = 2 ** 20

/** The first rows that fit on a page, and at least one. `last` is the last of them if more rows follow. */
export const pageOf = <Row>(
  all: Iterable<Row>,
  lengthOf: (row: Row) => number,
): { readonly rows: ReadonlyArray<Row>; readonly last: Row | undefined } => {
  const rows: Array<Row> = []
  let length = 0
  for (const row of all) {
    if (rows.length === sweptRows || length >= pageLength) return { rows, last: rows.at(-1) }
    rows.push(row)
    length += lengthOf(row)
  }
  return { rows, last: undefined }
}
