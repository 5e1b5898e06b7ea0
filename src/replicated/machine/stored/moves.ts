/**
 * Finds the tables of a stored state, and those that a migration has moved. A write set names the two places of such a
 * table, so that no node reads its rows.
 *
 * @module
 */
import { Equal, Schema } from "effect"
import { violated } from "../../../internal/invariant.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import { InHeap } from "../../../model/table/Contents.ts"
import type { Rows, Stored } from "../../../model/table/Rows.ts"
import { fieldOf, isFields, isRows } from "./Stored.ts"

type Path = ReadonlyArray<string>

/** A table, and the fields that lead to it. */
export interface StoredTable {
  readonly path: Path
  readonly rows: Rows
}

/** The tables to which only fields lead. */
export function* tablesWithin(stored: Stored | undefined, path: Path = []): Generator<StoredTable> {
  if (isRows(stored, "Table")) yield { path, rows: stored }
  else if (isFields(stored)) {
    for (const name in stored) if (typeof stored[name] === "object") yield* tablesWithin(stored[name], [...path, name])
  }
}

/** A table leaves one place for another. */
export const Move = Schema.Struct({ from: Schema.Array(Schema.String), to: Schema.Array(Schema.String) })
export type Move = typeof Move.Type

/** Whether a table is a later version of another. A wrong guess only makes a patch longer. */
const descends = (now: Rows, before: Rows): boolean => {
  if (now.ifNear(before) === undefined) return false
  if (!(now.contents instanceof InHeap)) return true
  let balance = 0
  now.contents.sample(8, (key, row) => balance += row === before.get(key) ? 1 : -1)
  return balance > 0
}

/** The tables of a state that have moved since an earlier one, and those that are new or a second copy. */
export const compareTables = (
  now: Stored | undefined,
  before: Stored | undefined,
): { readonly moved: ReadonlyArray<Move & StoredTable>; readonly made: ReadonlyArray<StoredTable> } => {
  const origins = new Set(tablesWithin(before))
  const take = (isOrigin: (old: StoredTable) => boolean) => {
    const origin = origins.values().find(isOrigin)
    if (origin !== undefined) origins.delete(origin)
    return origin
  }
  const stays = ({ path, rows }: StoredTable) =>
    take((old) => Equal.equals(old.path, path) && descends(rows, old.rows)) !== undefined
  const [moved, made] = [new Array<Move & StoredTable>(), new Array<StoredTable>()]
  for (const table of Array.from(tablesWithin(now)).filter((table) => !stays(table))) {
    const origin = take((old) => descends(table.rows, old.rows))
    if (origin === undefined) made.push(table)
    else moved.push({ ...table, from: origin.path, to: table.path })
  }
  return { moved, made }
}

/** Whatever is in the way gives way to an object. */
const put = (stored: Stored | undefined, [name, ...rest]: Path, part: Stored): Stored => {
  if (name === undefined) return part
  const fields = isFields(stored) ? stored : {}
  return { ...fields, [name]: put(fieldOf(fields, name), rest, part) }
}

/** Makes all moves at once. Each leaves a `null` behind. Stored write sets depend on this. */
export const withMoves = (stored: Stored | undefined, moves: ReadonlyArray<Move>): Stored | undefined =>
  moves.reduce((state, { from, to }) => {
    const rows = partAt(stored, from)
    return isRows(rows, "Table") ? put(state, to, rows) : violated("a write set moves a table that is not there")
  }, moves.reduce((state, { from }) => put(state, from, null), stored))
