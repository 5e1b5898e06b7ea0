/**
 * Finds the tables that can move into a store: those to which only fields lead.
 *
 * @module
 */
import { InHeap } from "../../../model/table/InHeap.ts"
import type { Rows } from "../../../model/table/Rows.ts"
import type { ServiceRecord } from "../ServiceRecord.ts"
import { isFields, isRows, rowsWithin, type Stored } from "../stored/Stored.ts"
import { encode } from "./Base.ts"
import { maxInnerRows } from "./OnStore.ts"

/** Where a table is. */
export interface Place {
  readonly service: string
  readonly path: ReadonlyArray<string>
}

/** A table in its place. */
export interface Placed extends Place {
  readonly rows: Rows
}

function* within(stored: Stored | undefined, service: string, path: ReadonlyArray<string>): Generator<Placed> {
  if (isRows(stored, "Table")) yield { service, path, rows: stored }
  else if (isFields(stored)) {
    for (const name in stored) {
      if (typeof stored[name] === "object") yield* within(stored[name], service, [...path, name])
    }
  }
}

/** All such tables. */
export const tablesIn = (records: ReadonlyMap<string, ServiceRecord>): ReadonlyArray<Placed> =>
  records.values().flatMap(({ data, name }) => within(data.stored, name, [])).toArray()

/** The length that a table would have in a store, by a sample. */
const lengthOf = ({ contents, size }: Rows): number => {
  let [length, count] = [0, 0]
  contents.sample(32, (_, row) => {
    if (row !== undefined && rowsWithin(row.stored) <= maxInnerRows) length += encode(row).length + overhead
    count++
  })
  return count === 0 ? 0 : size * length / count
}

/** What a row takes in the heap besides its text, roughly. */
const overhead = 128

/** The largest tables in the heap, until the others have at most this length together. Tiny ones would gain nothing. */
export const tooLarge = (records: ReadonlyMap<string, ServiceRecord>, maxLength: number): ReadonlyArray<Placed> => {
  const measured = tablesIn(records).filter(({ rows }) => rows.contents instanceof InHeap)
    .map((table) => ({ table, length: lengthOf(table.rows) })).sort((a, b) => a.length - b.length)
  let sum = 0
  return measured.filter(({ length }) => (sum += length) > maxLength && 256 * length > maxLength).map(({ table }) =>
    table
  )
}
