/**
 * The tables that a replica keeps in its store. Each node decides that for itself, since it changes no value.
 *
 * @module
 */
import { type RowStore, under } from "../../../model/RowStore.ts"
import { partAt } from "../../../model/storable/tables.ts"
import { InHeap } from "../../../model/table/InHeap.ts"
import { all } from "../../../model/table/Range.ts"
import { type Row, Rows } from "../../../model/table/Rows.ts"
import type { ServiceRecord } from "../ServiceRecord.ts"
import { costOfRow, type Work } from "../snapshot/Work.ts"
import { digestOf } from "../stored/digest.ts"
import { type Stored, withPart } from "../stored/Stored.ts"
import { Base, type Progress } from "./Base.ts"
import { ownerOf } from "./keys.ts"
import { OnStore } from "./OnStore.ts"
import { type Place, type Placed, tablesIn } from "./placing.ts"
import { Prefetcher } from "./Prefetcher.ts"
import { RowCache } from "./RowCache.ts"
import type { TableImage } from "./StoreImage.ts"

type Records = ReadonlyMap<string, ServiceRecord>

/** A table of the installed state, with its contents. */
type Installed = Placed & { readonly contents: OnStore }

/** How many keys of dropped tables to remove at a time. */
const removedAtOnce = 512

const replace = (records: Records, { path, service }: Place, rows: Rows): void => {
  const record = records.get(service)
  if (record === undefined) throw new Error(`there is no record of service "${service}"`)
  record.data = { stored: withPart(record.data.stored, path, rows), migrations: record.data.migrations }
}

const inHeap = (rows: unknown): Rows & { readonly contents: InHeap<Row> } => {
  if (rows instanceof Rows && rows.contents instanceof InHeap) return Object.assign(rows, { contents: rows.contents })
  throw new Error("a table is not where it should be")
}

/** The tables in one store. */
export class StoredTables {
  readonly store: RowStore
  readonly prefetcher: Prefetcher
  /** Set when a version was replaced by an equal one, or has lost its base. Whatever was derived from it must be derived again. */
  hasMoved = false
  private places = new Map<Base, Place>()
  /** Whether the store may have keys of tables that are gone. */
  private hasLeftovers = true
  private lastId: number
  private readonly cache: RowCache

  /** It caches rows of up to twice this length. */
  constructor(store: RowStore, cachedLength: number) {
    this.store = store
    this.prefetcher = new Prefetcher(store, () => Array.from(this.places.keys(), (base) => base.spaceOf(undefined)))
    this.cache = new RowCache(cachedLength)
    this.lastId = store.spaces.reduce((last, space) => Math.max(last, ownerOf(space).table), 0)
  }

  /** How many rows have changed in the store since the last image. A restart would change them all again. */
  get changed(): number {
    return this.places.keys().reduce((sum, { changed }) => sum + changed, 0)
  }

  /** Gives a table of the heap an empty base. */
  adopt(records: Records, table: Placed): void {
    const rows = inHeap(table.rows)
    digestOf(rows)
    replace(
      records,
      table,
      Rows.over(rows.header, OnStore.over(this.addBase(this.lastId + 1, table), rows.contents), rows),
    )
    this.hasMoved = true
  }

  /** Puts the tables of a snapshot on their bases. */
  *restoring(records: Records, tables: ReadonlyArray<TableImage>): Work<void> {
    for (const table of tables) {
      const [base, hidden] = [this.addBase(table.id, table), InHeap.empty<Row>()]
      for (const key of table.hidden) {
        hidden.put(key, base.get(key), undefined)
        yield 4 * costOfRow
      }
      const added = inHeap(partAt(records.get(table.service)?.data.stored, table.path))
      const rows = Rows.over(added.header, OnStore.over(base, added.contents, hidden), table)
      if (rows.size !== table.size) {
        throw new Error(`a table of "${table.service}" has ${rows.size} of its ${table.size} rows`)
      }
      replace(records, table, rows)
    }
  }

  /** Writes some of what the store lacks. Returns how many changes wait for a later turn, roughly. */
  write(records: Records, progress: Progress): number {
    let waiting = 0
    for (const { contents } of this.installed(records)) {
      if (!contents.write(progress)) waiting += Math.max(contents.overlay.added.size, contents.overlay.hidden.size)
    }
    return waiting + Number(this.hasLeftovers &&= this.removeLeftovers())
  }

  /** The states with only the added rows of these tables, and what a snapshot needs besides. */
  imageOf(
    records: Records,
  ): { readonly states: ReadonlyMap<string, Stored>; readonly tables: ReadonlyArray<TableImage> } {
    for (const base of this.places.keys()) base.changed = 0
    const states = new Map<string, Stored>()
    const tables = this.installed(records).map(({ contents: { base: { id }, overlay }, path, rows, service }) => {
      const { header, outdated, size, weight } = rows
      const state = states.get(service) ?? records.get(service)?.data.stored
      states.set(service, withPart(state, path, Rows.over(header, overlay.added, rows)))
      const hidden = Array.from(overlay.hidden.rows(all), ([key]) => key)
      return { service, path, id, size, weight, outdated, digest: digestOf(rows), hidden }
    })
    return { states, tables }
  }

  close(): void {
    for (const base of this.places.keys()) base.isDropped = true
    this.store.close()
  }

  private addBase(id: number, { path, service }: Place): Base {
    const base = new Base(id, this.store, this.cache)
    this.lastId = Math.max(this.lastId, id)
    this.places.set(base, { service, path })
    return base
  }

  private installed(records: Records): ReadonlyArray<Installed> {
    const tables: Array<Installed> = []
    for (const [base, { path, service }] of this.places) {
      const rows = partAt(records.get(service)?.data.stored, path)
      if (!(rows instanceof Rows && rows.contents instanceof OnStore && rows.contents.base === base)) {
        this.relocate(records)
        return this.installed(records)
      }
      tables.push({ service, path, rows, contents: rows.contents })
    }
    return tables
  }

  /** Finds the tables again after one was renamed, replaced or removed. A base can follow only one, so a copy returns to the heap. */
  private relocate(records: Records): void {
    const places = new Map<Base, Place>()
    for (const { rows, ...place } of tablesIn(records)) {
      if (!(rows.contents instanceof OnStore)) continue
      if (!places.has(rows.contents.base)) places.set(rows.contents.base, place)
      else replace(records, place, Rows.over(rows.header, rows.contents, rows).load())
    }
    for (const base of this.places.keys()) base.isDropped = !places.has(base)
    this.places = places
    this.hasLeftovers = this.hasMoved = true
  }

  /** Returns whether there were any. */
  private removeLeftovers(): boolean {
    const { places, store } = this
    const ids = new Set(places.keys().map(({ id }) => id))
    const space = store.spaces.find((space) => !ids.has(ownerOf(space).table))
    if (space === undefined) return false
    for (const [key, text] of store.scan(under(space), removedAtOnce, false).pairs) {
      store.set(key, undefined, text.length)
    }
    return true
  }
}
