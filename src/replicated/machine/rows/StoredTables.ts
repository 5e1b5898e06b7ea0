/**
 * The tables that a replica keeps in its store. Each node decides that for itself, since it changes no value.
 *
 * @module
 */
import { Schema } from "effect"
import { invariant, violated } from "../../../internal/invariant.ts"
import { knobs } from "../../../internal/knobs.ts"
import { isArray } from "../../../model/Json.ts"
import * as JsonLength from "../../../model/JsonLength.ts"
import { type RowStore, type RowStores, under } from "../../../model/RowStore.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import { InHeap } from "../../../model/table/Contents.ts"
import { dueIndexes } from "../../../model/table/Definition.ts"
import { all, isTuple, Key } from "../../../model/table/Key.ts"
import { type Row, Rows, type Stored } from "../../../model/table/Rows.ts"
import type * as Batch from "../Batch.ts"
import { maxInnerRows } from "../limits.ts"
import type { ServiceRecord } from "../ServiceRecord.ts"
import { costOfRow, type Work } from "../snapshot/Work.ts"
import { tablesWithin } from "../stored/moves.ts"
import { digestOf, estimateSum, isFields, isFlat, rowsWithin, withPart } from "../stored/Stored.ts"
import { Base, encode, type Progress, RowCache } from "./Base.ts"
import * as Keys from "./keys.ts"
import { OnStore } from "./OnStore.ts"
import type { IsPinned } from "./pinning.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Reads rows just before the calls that will want them. Many at once take a fraction of the time that they take one by one, between
// handlers. Most calls name their row in a field of their payload, and each batch shows which fields those are. A wrong guess only
// costs time.

/** A write or a read. */
type Call = Pick<Batch.Call, "procedure" | "payload"> & { readonly _tag: "Call" | "Query" }
type Entry = Batch.Entry | Call

/** How many fields of a payload to try, and the longest that may be a key. */
const [maxFields, maxHintLength] = [16, 128]

/** A field of a payload that holds a key in a space of the store. */
interface Hint {
  readonly field: string
  readonly space: string
}

const fieldsOf = ({ payload }: Call): Schema.JsonObject =>
  typeof payload === "object" && payload !== null && !isArray(payload) ? payload : { payload }

const keyIn = (call: Call, { field, space }: Hint): string | undefined => {
  const key = fieldsOf(call)[field]
  const mayBeKey = typeof key === "number" || (typeof key === "string" && key.length <= maxHintLength)
  return mayBeKey ? space + Keys.encode(key) : undefined
}

const isCall = (entry: Entry): entry is Call => entry._tag === "Call" || entry._tag === "Query"

const byProcedure = (entries: ReadonlyArray<Entry>): ReadonlyMap<string, ReadonlyArray<Call>> =>
  Map.groupBy(entries.filter(isCall), ({ procedure }) => procedure)

/** The guesses of one leader. */
export class Prefetcher {
  private readonly hints = new Map<string, ReadonlyArray<Hint>>()
  private readonly store: RowStore
  private readonly spaces: () => ReadonlyArray<string>
  /** The calls that are running, by their procedure. */
  private calls: ReadonlyMap<string, ReadonlyArray<Call>> = new Map()

  constructor(store: RowStore, spaces: () => ReadonlyArray<string>) {
    this.store = store
    this.spaces = spaces
  }

  /** Call it before each entry of a batch. */
  before(entries: ReadonlyArray<Entry>, at: number): void {
    if (at % knobs.maxPrefetchedCalls !== 0 || entries.length - at < knobs.minPrefetchedCalls) return
    this.learn()
    this.calls = byProcedure(entries.slice(at, at + knobs.maxPrefetchedCalls))
    if (this.calls.size === 0) return
    const keys: Array<string | undefined> = []
    for (const [procedure, calls] of this.calls) {
      this.hints.get(procedure)?.forEach((hint) => keys.push(...calls.map((call) => keyIn(call, hint))))
    }
    this.store.prefetch(keys.filter((key) => key !== undefined))
  }

  /** Call it after a batch. Rows from the cache never reach the store, so a procedure whose rows are there loses its hints. */
  learn(): void {
    if (this.calls.size === 0) return
    const asked: ReadonlyArray<unknown> = this.store.endPrefetch()
    for (const [procedure, [call]] of this.calls) {
      invariant(call !== undefined, "a group has no calls")
      const fields = Object.keys(fieldsOf(call)).slice(0, maxFields)
      const hints = this.spaces().flatMap((space) => fields.map((field) => ({ field, space })))
      this.hints.set(procedure, hints.filter((hint) => asked.includes(keyIn(call, hint))))
    }
    this.calls = new Map()
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Finds the tables that can move into a store: those to which only fields lead.

/** Where a table is. */
interface Place {
  readonly service: string
  readonly path: ReadonlyArray<string>
}

/** A table in its place. */
interface Placed extends Place {
  readonly rows: Rows
}

/** All such tables. */
export const tablesIn = (records: ReadonlyMap<string, ServiceRecord>): ReadonlyArray<Placed> =>
  records.values().flatMap(({ data, name }) => tablesWithin(data.stored).map((one) => ({ service: name, ...one })))
    .toArray()

/** How many rows the tables in a store have gained or lost between two versions of a state. */
export const changedInStore = (now: Stored | undefined, before: Stored | undefined): number => {
  if (now === before) return 0
  if (now instanceof Rows && before instanceof Rows) {
    return now.contents instanceof OnStore ? Math.abs(before.size - now.size) : 0
  }
  let count = 0
  if (isFields(now) && isFields(before)) {
    for (const name in now) {
      count += changedInStore(now[name], before[name])
    }
  }
  return count
}

/** Encoding a huge row would stall the node. */
const lengthOfRow = (row: Row): number => {
  const estimate = isFlat(row.stored) ? JsonLength.of(row.stored) : 0
  return estimate > 2 ** 16 ? estimate : encode(row).length
}

/** The length that a table would have in a store, by a sample. */
const lengthOf = (rows: Rows): number =>
  estimateSum(
    rows,
    (row) => rowsWithin(row.stored) <= maxInnerRows ? Math.max(lengthOfRow(row) + overhead, minLengthOf(row)) : 0,
  )

/** What a row takes in the heap besides its text, roughly. */
const overhead = 128

/** The least that a row counts for. The garbage collector spends time on each row, however short. */
const minLength = 512

/**
 * An entry of an index gives the collector as much work as its row, and three times that if its keys are tuples. Rows that
 * are due do not count theirs, since they leave again, and their table would stay on the disk.
 */
const minLengthOf = (row: Row): number => {
  if (dueIndexes.some((index) => row.keyIn(index) !== undefined)) return minLength
  return Object.values(row.keys).reduce((sum: number, key) => sum + (isTuple(key) ? 3 : 1) * minLength, minLength)
}

/** The largest tables in the heap, until the others have at most this length together. Tiny ones would gain nothing. */
export const tooLarge = (records: ReadonlyMap<string, ServiceRecord>, maxLength: number): ReadonlyArray<Placed> => {
  const measured = tablesIn(records).filter(({ rows }) => rows.contents instanceof InHeap)
    .map((table) => ({ table, length: lengthOf(table.rows) })).sort((a, b) => a.length - b.length)
  let sum = 0
  return measured.filter(({ length }) => (sum += length) > maxLength && 256 * length > maxLength)
    .map(({ table }) => table)
}

// ---------------------------------------------------------------------------------------------------------------------
// The tables in a store, and their part of a snapshot.

const TableImage = Schema.Struct({
  service: Schema.String,
  path: Schema.Array(Schema.String),
  id: Schema.Natural,
  size: Schema.Natural,
  weight: Schema.Number,
  outdated: Schema.Natural,
  digest: Schema.Int,
  hidden: Schema.Array(Key),
})
/** A table: its place, the number of its base, its sums, and the keys of its hidden rows. */
type TableImage = typeof TableImage.Type

/** What a snapshot says about a checkpoint and its tables. In the states, each of these has only its added rows. */
export const StoreImage = Schema.Struct({
  name: Schema.String,
  parts: Schema.Natural,
  tables: Schema.Array(TableImage),
})
export type StoreImage = typeof StoreImage.Type

type Records = ReadonlyMap<string, ServiceRecord>

/** A table of the installed state, with its contents. */
type Installed = Placed & { readonly contents: OnStore }

const movingFirst = (a: OnStore, b: OnStore): number => Number(b.base.pacing.isMoving) - Number(a.base.pacing.isMoving)

const replace = (records: Records, { path, service }: Place, rows: Rows): void => {
  const record = records.get(service) ?? violated(`there is no record of service "${service}"`)
  record.data = { stored: withPart(record.data.stored, path, rows), migrations: record.data.migrations }
}

const inHeap = (rows: unknown): Rows & { readonly contents: InHeap<Row> } => {
  if (rows instanceof Rows && rows.contents instanceof InHeap) return Object.assign(rows, { contents: rows.contents })
  return violated("a table is not where it should be")
}

export class StoredTables {
  readonly store: RowStore
  readonly prefetcher: Prefetcher
  /** Set when a version was replaced by an equal one, or has lost its base. Whatever was derived from it must be derived again. */
  hasMoved = false
  private places = new Map<Base, Place>()
  /** Whether the store may have keys of tables that are gone. */
  private hasLeftovers = true
  private lastId: number
  private lastSize = 0
  private readonly cache: RowCache

  /** It caches rows of up to twice this length. */
  constructor(store: RowStore, cachedLength: number) {
    this.store = store
    this.prefetcher = new Prefetcher(store, () => Array.from(this.places.keys(), (base) => base.spaceOf(undefined)))
    this.cache = new RowCache(cachedLength)
    this.lastId = store.spaces.reduce((last, space) => Math.max(last, Keys.ownerOf(space).table), 0)
  }

  /** How many rows have changed in the store since the last image. A restart would change them all again. */
  get changed(): number {
    return this.places.keys().reduce((sum, { changed }) => sum + changed, 0)
  }

  /** Whether any table is still on its way from the heap. */
  get isMoving(): boolean {
    return this.places.keys().some(({ pacing }) => pacing.isMoving)
  }

  /** Whether the store is behind its pace for any table. */
  get isLate(): boolean {
    return this.places.keys().some(({ pacing }) => pacing.isLate)
  }

  /** The length of the rows that were read since the last write. Those that have changed stay in the heap until the next. */
  get readLength(): number {
    return this.cache.addedLength
  }

  /** How many rows its tables have gained or lost together, since this was last called. */
  takeChangeInSize(records: Records): number {
    const before = this.lastSize
    this.lastSize = 0
    for (const { path, service } of this.places.values()) {
      const rows = partAt(records.get(service)?.data.stored, path)
      if (rows instanceof Rows) this.lastSize += rows.size
    }
    return Math.abs(this.lastSize - before)
  }

  /** Gives a table of the heap an empty base. */
  adopt(records: Records, table: Placed): void {
    const rows = inHeap(table.rows)
    digestOf(rows)
    replace(
      records,
      table,
      Rows.over(rows.header, OnStore.over(this.addBase(this.lastId + 1, table, rows.size), rows.contents), rows),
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
  write(records: Records, progress: Progress, isPinned?: IsPinned): number {
    this.cache.addedLength = 0
    let waiting = 0
    // A move goes first, since it may have only the slices. New changes get their steps even without time.
    const all = this.installed(records).map(({ contents }) => contents).sort(movingFirst)
    for (const contents of all) {
      if (!contents.write({ ...progress, tables: all.length }, isPinned)) {
        waiting += Math.max(contents.overlay.added.size, contents.overlay.hidden.size)
      }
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

  private addBase(id: number, { path, service }: Place, movingRows?: number): Base {
    const base = new Base(id, this.store, this.cache, movingRows)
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
    const space = store.spaces.find((space) => !ids.has(Keys.ownerOf(space).table))
    if (space === undefined) return false
    for (const [key, text] of store.scan(under(space), knobs.removedAtOnce, false).pairs) {
      store.set(key, undefined, text.length)
    }
    return true
  }
}

/** A part of rows takes about as long as reading this much JSON. */
const costOfPart = 131_072

/** Builds a store from a backup or another node's snapshot. It takes the parts that follow the image. */
export function* importing(
  stores: RowStores,
  image: StoreImage,
  parts: Iterable<string>,
  cachedLength: number,
): Work<StoredTables> {
  const store = stores.open()
  let count = 0
  for (const part of parts) {
    store.take(part)
    count++
    yield costOfPart
  }
  if (count !== image.parts) throw new Error(`it has ${count} of the ${image.parts} parts of its rows`)
  return new StoredTables(store, cachedLength)
}
