/**
 * Reads a whole table while calls go on. A version in a store does not last that long, so each page may come from a later one.
 *
 * @module
 */
import { duplicatesIn, type Entry } from "../../../model/table/Index.ts"
import type { Key } from "../../../model/table/Key.ts"
import { type Cursor, spanOf } from "../../../model/table/Range.ts"
import type { Row, Rows } from "../../../model/table/Rows.ts"
import { OnStore } from "./OnStore.ts"

const [perPage, lengthPerPage] = [256, 2 ** 20]

/** The rows of a table. It leaves out those that a later migration has converted, or a later write has replaced unread. */
export function* rowsOf(rows: Rows): Generator<readonly [Key, Row]> {
  const { contents, header } = rows
  if (!(contents instanceof OnStore)) return yield* rows.entries()
  for (let after: Cursor | undefined, recent; (recent = contents.recent) !== undefined;) {
    const page: Array<readonly [Key, Row]> = []
    let length = 0
    for (const pair of recent.rows(spanOf({ after }))) {
      after = [pair[0], pair[0]]
      if (page.push(pair) === perPage || (length += pair[1].length) > lengthPerPage) break
    }
    if (page.length === 0) return
    yield* page.filter(([, { data, version }]) => data !== undefined && version <= header.migrations.length)
  }
}

/** The neighbours in an index that have the same key, for each page. Pages overlap, so both of a pair are from one version. */
export function* duplicatesOf(contents: OnStore, index: string): Generator<ReadonlyArray<readonly [Entry, Entry]>> {
  for (let after: Cursor | undefined, recent; (recent = contents.recent) !== undefined;) {
    const page = Iterator.from(recent.entries(spanOf({ index, after }))).take(perPage + 1).toArray()
    yield [...duplicatesIn(page)]
    const last = page[perPage - 1]
    if (last === undefined) return
    after = [last.indexKey, last.key]
  }
}
