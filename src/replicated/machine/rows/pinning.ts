/**
 * Chooses the rows that stay in the heap although their table is in a store. A store reads and writes a row as a whole, so each
 * small change to a huge one would stall every node. The lease of a job is such a change.
 *
 * @module
 */
import type { Row } from "../../../model/table/Rows.ts"
import { maxInnerRows } from "../limits.ts"
import { rowsWithin } from "../stored/Stored.ts"

/** The weight of a message or a job is its length. A row that is due will change soon, so it counts as huge earlier. */
const isHuge = (row: Row): boolean => row.weight >= 2 ** 22 || (row.weight >= 2 ** 18 && row.keyIn("due") !== undefined)

/** Huge rows get this share of the memory for data, up to a total weight. */
const share = 1 / 4
const maxWeight = 2 ** 29

/** Whether a row stays in the heap. Ask it once for each row that the store lacks. */
export type IsPinned = (row: Row) => boolean

/** Begins a pass over the tables of a node with so much memory for data. */
export const pinning = (memoryBytes: number): IsPinned => {
  let room = Math.min(share * memoryBytes, maxWeight)
  return (row) => {
    if (!isHuge(row) || row.weight > room) return rowsWithin(row.stored) > maxInnerRows
    room -= row.weight
    return true
  }
}
