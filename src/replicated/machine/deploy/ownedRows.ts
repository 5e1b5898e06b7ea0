/**
 * Checks that a migration of the state keeps all rows within their partition. Nothing would carry a row to another one, so no call
 * could reach it.
 *
 * @module
 */
import { Iterable } from "effect"
import { once } from "../../../internal/memoize.ts"
import { contains, type Range } from "../../../model/Partition.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import type { Rows, Stored } from "../../../model/table/Rows.ts"
import type { Placement } from "../service/Placement.ts"
import { compareTables, type StoredTable, tablesWithin } from "../stored/moves.ts"
import { isRows } from "../stored/Stored.ts"

/** The tables of one state that the other one does not share. */
const tablesOnlyIn = (one: Stored, other: Stored): ReadonlyArray<StoredTable> => {
  const shared = new Set(tablesWithin(other).map(({ rows }) => rows))
  return tablesWithin(one).filter(({ rows }) => !shared.has(rows)).toArray()
}

/** The earlier version of each table, unless the table is new. */
const originsIn = (now: Stored, before: Stored) => {
  const { made, moved } = compareTables(now, before)
  return ({ path, rows }: StoredTable): Rows | undefined => {
    if (made.some((table) => table.rows === rows)) return undefined
    const origin = partAt(before, moved.find((table) => table.rows === rows)?.from ?? path)
    return isRows(origin, "Table") ? origin : undefined
  }
}

/** Throws if a row has come to lie outside the range. A bucket that had such rows before may keep some. */
export const checkOwned = (now: Stored, before: Stored, { bucketOfRow }: Placement, own: Range): void => {
  const bucketsOf = ({ path, rows }: StoredTable) =>
    Iterable.map(rows.entries(), ([key, row]) => bucketOfRow(path, key, row.stored))
  const earlier = once(() => new Set(Iterable.flatMap(tablesOnlyIn(before, now), bucketsOf)))
  const originOf = originsIn(now, before)
  for (const table of tablesOnlyIn(now, before)) {
    table.rows.visitDifferences(originOf(table), (key, row, old) => {
      if (row === undefined || old !== undefined) return
      const bucket = bucketOfRow(table.path, key, row.stored)
      if (contains(own, bucket) || earlier().has(bucket)) return
      throw new Error(
        `the row ${JSON.stringify(key)} of state.${table.path.join(".")} would belong to another partition. ` +
          "Keep the key of each row's actor, or copy the actors to their new keys in calls",
      )
    })
  }
}
