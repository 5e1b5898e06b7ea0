/**
 * Reads rows and states for an operator, also those that the Schema refuses. Each read is bounded, since the node waits for it.
 *
 * @module
 */
import { Context as Services, Record, Result, type Schema } from "effect"
import { invariant } from "../../../internal/invariant.ts"
import * as JsonLength from "../../../model/JsonLength.ts"
import { sortedTextOf } from "../../../model/Json.ts"
import { contains, type Range } from "../../../model/Partition.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import type { Cursor, Key } from "../../../model/table/Key.ts"
import { type Row, Rows, type Stored } from "../../../model/table/Rows.ts"
import type { TableValue } from "../../../model/table/value.ts"
import { type Found, type Listed, type Rest, RowsRefused, type Selection, type TableInfo } from "../../wire/rows.ts"
import type { Context } from "../codec/Codec.ts"
import { digestOf } from "../sessions/IdempotencyCache.ts"
import { maxPageRowsOnDisk, maxShownEntries, maxShownLength, pageLength, pageMs } from "../limits.ts"
import type { Placement } from "../service/Placement.ts"
import { OnStore } from "../rows/OnStore.ts"
import { diff } from "../stored/Patch.ts"
import { digestOfRow, fieldOf, isList, rowsWithin, untransformed, withPart } from "../stored/Stored.ts"
import type { StoredState } from "../stored/StoredState.ts"
import { bookmarkOf, keyIn, rangeOf } from "./keys.ts"
import type { NamedTable } from "./NamedTable.ts"

/** A table in the state that a handler was given. */
export interface Opened {
  readonly named: NamedTable
  readonly table: TableValue
  readonly reader: Context
  /** Why its service forbids a change of a row now, if it does. */
  readonly guard: (key: Key) => string | undefined
  /** For a table of actors in one of several partitions. */
  readonly share: { readonly own: Range; readonly placement: Placement } | undefined
}

/** The bucket of a row. Only in a protected table does it depend on more than the key. */
export const bucketOf = ({ named, share }: Opened, key: Key, row?: Row): number =>
  share === undefined ? 0 : share.placement.bucketOfRow(named.storedPath, key, row?.data ?? null)

/** After a split, the rows of the other half stay until they are swept. */
export const isOwned = (opened: Opened, key: Key, row?: Row): boolean =>
  opened.share === undefined || contains(opened.share.own, bucketOf(opened, key, row))

/** The JSON of a stored value. Once the room is used up, a collection ends with `{ "~omitted": count }`. */
const abridged = (stored: Stored, room = { entries: maxShownEntries, length: maxShownLength }): Schema.Json => {
  room.length -= typeof stored === "string" ? stored.length : 1
  if (typeof stored !== "object" || stored === null) return stored
  if (isList(stored)) return stored.map((part) => abridged(part, room))
  if (!(stored instanceof Rows)) {
    const inner = fieldOf(stored, untransformed)
    return inner === undefined ? Record.map(stored, (part) => abridged(part, room)) : abridged(inner, room)
  }
  const shown: Array<Schema.Json> = []
  for (const [, row] of stored.entries()) {
    if (room.entries-- <= 0 || room.length <= 0) return [...shown, { "~omitted": stored.size - shown.length }]
    shown.push(abridged(row.stored, room))
  }
  return shown
}

/** What a row holds. That stays the same when a migration reaches the row, or when an initial state is stored. */
export const contentOf = ({ named, reader, table }: Opened, key: Key, row: Row): Omit<Found, "key" | "version"> => {
  const [{ codec }, { data }] = [named, row]
  if (data === undefined) return { row: named.encode(row.value) }
  if (rowsWithin(data) > maxShownEntries) {
    const digest = (digestOfRow(row, undefined) >>> 0).toString(16)
    return {
      row: abridged(data),
      problem: `it has over ${maxShownEntries} entries, too many to show (digest ${digest})`,
    }
  }
  const decoded = codec.decode(key, row, table.rows.header, reader)
  if (Result.isFailure(decoded)) return { row: abridged(data), problem: codec.describe(decoded.failure) }
  // An earlier call of the batch may have changed it in place.
  const json = named.encode(codec.isMutable ? table.read(key, row) : decoded.success.value)
  if (diff(json, decoded.success.stored) === undefined) return { row: json }
  const stored = abridged(decoded.success.stored)
  return Result.isSuccess(named.decode(stored)) ? { row: json } : { row: json, stored }
}

const foundOf = (opened: Opened, key: Key, row: Row): Found => {
  const content = contentOf(opened, key, row)
  return { key, ...content, version: digestOf(sortedTextOf(content)).slice(0, 16) }
}

/** The stored row of a key. It takes the same lock as a handler's read. */
export const rowAt = ({ observer, rows }: TableValue, key: Key): Row | undefined => {
  observer?.read(key)
  return rows.get(key)
}

/** The row of a key, if there is one. */
export const find = (opened: Opened, key: Key): Found | undefined => {
  const row = rowAt(opened.table, key)
  return row && isOwned(opened, key, row) ? foundOf(opened, key, row) : undefined
}

/** The refusal for a key without a row. */
export const noRow = ({ named }: Opened, key: Key): RowsRefused =>
  new RowsRefused({
    reason: "NotFound",
    problem: `${named.name} has no row with the key ${JSON.stringify(key)}: list its rows to see their keys`,
  })

/** Throws if there is no such row. */
export const get = (opened: Opened, asked: { readonly key: string }): Found => {
  const key = keyIn(asked.key, opened.table)
  const found = find(opened, key)
  if (found === undefined) throw noRow(opened, key)
  return found
}

/** The node's monotonic clock, in milliseconds. A handler's own stands still, as this one does unless a node provides it. */
export const Stopwatch: Services.Reference<() => number> = Services.Reference("@synod/synod/replicated/Stopwatch", {
  defaultValue: () => () => 0,
})

/** The first rows of a selection. */
export const list = (opened: Opened, selection: Selection, nowMs: () => number): Listed => {
  const untilMs = nowMs() + pageMs
  const [{ table }, { limit: wanted = 100 }] = [opened, selection]
  const limit = table.rows.contents instanceof OnStore ? Math.min(wanted, maxPageRowsOnDisk) : wanted
  const rows: Array<Found> = []
  const positions: Array<Cursor> = []
  const page = { rows, ...opened.share && { positions } }
  let length = 0
  let last: Cursor | undefined
  for (const [position, row] of table.scan(rangeOf(selection, table))) {
    if (last !== undefined && (rows.length === limit || length >= pageLength || nowMs() >= untilMs)) {
      return { ...page, next: bookmarkOf(selection, last) }
    }
    invariant(row !== undefined, "an index names a row that its table lacks")
    last = position
    if (!isOwned(opened, position[1], row)) continue
    positions.push(position)
    const found = foundOf(opened, position[1], row)
    rows.push(found)
    length += JsonLength.of(found)
  }
  return page
}

/** How many rows show the size of a table. */
const sampledRows = 64

const bytesOf = ({ named, table }: Opened): number => {
  let [count, bytes] = [0, 0]
  table.rows.contents.sample(sampledRows, (_, row) => {
    if (row === undefined || bytes > pageLength) return
    count++
    bytes +=
      new TextEncoder().encode(JSON.stringify(row.data === undefined ? named.encode(row.value) : abridged(row.data)))
        .length
  })
  return count === 0 ? 0 : Math.round(table.size * bytes / count)
}

/** It waits for no lock on a row. */
export const infoOf = (opened: Opened): TableInfo => {
  const { named: { name, service }, table, table: { definition } } = opened
  const indexes = definition.indexes.map(({ isUnique, name }) => ({ name, isUnique, isBuilt: table.isBuilt(name) }))
  return { name, service, rows: table.size, bytes: bytesOf(opened), indexes, isProtected: definition.isProtected }
}

/** A state as it is stored, or as its first use would store it, without these tables. */
export const restOf = (state: StoredState, tables: ReadonlyArray<NamedTable>): Rest => {
  const { stored } = state.stored === undefined ? state.inUse : state
  invariant(stored !== undefined, "a state was stored as nothing")
  const present = tables.filter(({ storedPath }) => partAt(stored, storedPath) instanceof Rows)
  return {
    state: abridged(
      present.reduce((rest, { name, storedPath }) => withPart(rest, storedPath, { table: name }), stored),
    ),
  }
}
