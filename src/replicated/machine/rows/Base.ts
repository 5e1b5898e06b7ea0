/**
 * The rows and indexes of one table in a store. It follows the installed version, in steps, and remembers the last few of those. So
 * versions that are a little older or newer can be read through it too.
 *
 * @module
 */
import { invariant } from "../../../internal/invariant.ts"
import { knobs } from "../../../internal/knobs.ts"
import { type Interval, type Pair, type RowStore, under } from "../../../model/RowStore.ts"
import type { Contents } from "../../../model/table/Contents.ts"
import { isSame, type Key } from "../../../model/table/Key.ts"
import { type IndexKeys, lentRows, noKeys, Row } from "../../../model/table/Rows.ts"
import type { IsOver } from "../run/slice.ts"
import { apply, type Patch, whole } from "../stored/Patch.ts"
import { digestOfRow } from "../stored/Stored.ts"
import * as Keys from "./keys.ts"
import { Pacing } from "./Pacing.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The rows of a store that were used last. They keep their decoded values.

/** The memory that a row needs besides its text, roughly. */
const overhead = 256

/** Two generations of rows. When the newer one is full, the older one is dropped. */
class Generations {
  private newer = new Map<string, Row>()
  private older = new Map<string, Row>()
  private length = 0
  private readonly maxLength: number
  private readonly next: Generations

  /** Rows that are lent must not be dropped. They go to `next`, or stay here. */
  constructor(maxLength: number, next?: Generations) {
    this.maxLength = maxLength
    this.next = next ?? this
  }

  /** A row that is found moves on too. */
  get(key: string): Row | undefined {
    const recent = this.newer.get(key)
    const row = recent ?? this.older.get(key)
    if (row === undefined || (row === recent && this.next === this)) return row
    this.replace(key, undefined)
    this.next.add(key, row)
    return row
  }

  replace(key: string, row: Row | undefined): void {
    const old = this.newer.get(key)
    if (old === undefined) return void this.older.delete(key)
    if (row === undefined) return void this.newer.delete(key)
    this.length += row.length - old.length
    this.newer.set(key, row)
  }

  add(key: string, row: Row): void {
    if (this.length > this.maxLength) this.rotate()
    this.length += row.length + overhead
    this.newer.set(key, row)
  }

  private rotate(): void {
    const { newer, next, older } = this
    older.forEach((row, key) => {
      // A time limit may end this at any point, and must not leave a row in two places.
      if (!lentRows.has(row) || !older.delete(key)) return
      if (next === this) newer.set(key, row)
      else next.add(key, row)
    })
    this.newer = new Map()
    this.older = newer
    this.length = 0
  }
}

/**
 * A row stays for long only if it is soon used again (Johnson and Shasha, "2Q", 1994). So a scan pushes out no busy rows, and most rows
 * of a large table are gone before the garbage collector has to move them. Each key is in one place at most.
 */
export class RowCache {
  /** The length of the rows that it has taken since its owner last reset this. */
  addedLength = 0
  private readonly usedAgain: Generations
  private readonly usedOnce: Generations

  /** It has rows of about twice this length. */
  constructor(maxLength: number) {
    this.usedAgain = new Generations(maxLength)
    this.usedOnce = new Generations(maxLength / 32, this.usedAgain)
  }

  get(key: string): Row | undefined {
    return this.usedAgain.get(key) ?? this.usedOnce.get(key)
  }

  /** Takes a row that `get` has not found. */
  add(key: string, row: Row): void {
    this.addedLength += row.length
    this.usedOnce.add(key, row)
  }

  /** Notes a write. Only a row that was read lately is worth keeping. */
  replace(key: string, row: Row | undefined): void {
    this.usedAgain.replace(key, row)
    this.usedOnce.replace(key, row)
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The table itself.

/** The text of a row is this, as JSON. Only this file writes it, and the store has checksums. */
type Encoded = readonly [data: Patch, weight: number, version: number, digest: number, keys?: IndexKeys]

export const encode = (row: Row): string => {
  const { keys, version, weight } = row
  const [data, digest] = [whole(row.stored), digestOfRow(row, undefined)]
  return JSON.stringify(
    (keys === noKeys ? [data, weight, version, digest] : [data, weight, version, digest, keys]) satisfies Encoded,
  )
}

const decode = (text: string): Row => {
  const json: Encoded = JSON.parse(text)
  const row = new Row(apply(json[0], undefined), json[4] ?? noKeys, json[1], json[2])
  row.digest = json[3]
  row.length = text.length
  return row
}

/** The text of an entry in an index. Its key says everything. */
const present = "."

/** A row that a step has replaced. */
export interface Change {
  readonly key: Key
  readonly row: Row | undefined
  readonly before: Row | undefined
}

/** How many batches are installed, and how many more this node has evaluated. */
export interface Progress {
  readonly batches: number
  readonly underWay: number
  /** Ends a step early. It still takes enough rows to outrun the calls. */
  readonly isOver?: IsOver
  /** How many tables share that time. Default: 1. */
  readonly tables?: number
}

interface Step {
  readonly changes: ReadonlyArray<Change>
  /** Every version that is older than this step is installed once there are so many batches, or never. */
  readonly horizon: number
}

/** Most readers want one row, and some want all. */
const firstLimit = 2

/** A longer row costs more than a seek, so a scan does not read it ahead. */
const longRowLength = 2 ** 14

/** Above this length, the time to replay a change grows with the length of its row. */
const shortRowLength = 2048

/** How many pairs a scan has yielded, and whether the last one was long. */
interface Yield {
  count: number
  isLong: boolean
}

/** One table in a store. */
export class Base {
  readonly id: number
  readonly store: RowStore
  readonly pacing: Pacing
  size: number
  /** How many steps it has taken. */
  step = 0
  /** How many rows those have changed since the last snapshot. A long one counts as several. */
  changed = 0
  /** Whether its table has left the state, or its store is closed. */
  isDropped = false
  /** The version that it follows, and how many batches were installed when it began to. */
  target: { readonly contents: Contents<Row>; readonly since: number } | undefined
  /** The key at which its last step has stopped, if that has left changes. */
  stoppedAt: Key | undefined
  private history: Array<Step> = []
  private readonly spaces = new Map<string | undefined, string>()
  /** The yield of the last scan of each kind. */
  private readonly lastScans = new Map<string, Yield>()
  private readonly cache: RowCache

  /** `movingRows` is the size of a table that moves in from the heap. */
  constructor(id: number, store: RowStore, cache: RowCache, movingRows = 0) {
    this.id = id
    this.store = store
    this.cache = cache
    this.size = store.count(under(this.spaceOf(undefined)))
    this.pacing = new Pacing(movingRows)
  }

  get indexNames(): ReadonlyArray<string> {
    return this.store.spaces.map(Keys.ownerOf).flatMap(({ index, table }) =>
      table === this.id && index !== undefined ? [index] : []
    )
  }

  spaceOf(index: string | undefined): string {
    let space = this.spaces.get(index)
    if (space === undefined) this.spaces.set(index, space = Keys.spaceOf(this.id, index))
    return space
  }

  get(key: Key): Row | undefined {
    return this.rowAt(this.spaceOf(undefined) + Keys.encode(key), undefined)
  }

  /** The row at a key of the store. Its text is read, unless the caller has that. */
  rowAt(place: string, given: string | undefined): Row | undefined {
    const cached = this.cache.get(place)
    const text = cached === undefined ? given ?? this.store.get(place) : undefined
    if (text === undefined) return cached
    const row = decode(text)
    this.cache.add(place, row)
    return row
  }

  /** A seek costs as much as thirty pairs. So a scan begins with as many as the last one of its kind has used. */
  *scan(interval: Interval, reverse: boolean, kind: string): Generator<Pair> {
    const [{ step }, last, own] = [this, this.lastScans.get(kind), { count: 0, isLong: false }]
    this.lastScans.set(kind, own)
    for (
      let left: Interval | undefined = interval, limit = Math.min(firstLimit + (last ?? own).count, knobs.maxScanRows);
      left !== undefined;
      limit = Math.min(4 * limit, knobs.maxScanRows)
    ) {
      if ((own.count > 0 ? own : last)?.isLong) limit = 1
      const { pairs, rest } = this.store.scan(left, limit, reverse)
      left = rest
      for (const pair of pairs) {
        own.count++
        own.isLong = pair[1].length > longRowLength
        yield pair
        if (this.step !== step || this.isDropped) {
          throw new Error("a range was kept beyond its call; read it within the call")
        }
      }
    }
  }

  /** Whether it still knows all steps after this one. */
  remembers(step: number): boolean {
    return !this.isDropped && this.step - step <= this.history.length
  }

  /** The changes after a step that it remembers, in order. */
  *since(step: number): Generator<Change> {
    for (const { changes } of this.history.slice(this.history.length - (this.step - step))) yield* changes
  }

  /** Begins to follow a version. Those before the last one that it followed are no longer needed. */
  follow(contents: Contents<Row>, { batches }: Progress): void {
    const { target } = this
    if (target?.contents === contents) return
    this.target = { contents, since: batches }
    if (target === undefined) return
    const first = this.history.findIndex(({ horizon }) => horizon >= target.since)
    this.history = first < 0 ? [] : this.history.slice(first)
  }

  /** Writes the first of about `count` changes as one step. Returns whether it has written them all. */
  advance(pending: Iterable<Change>, count: number, { batches, isOver, tables, underWay }: Progress): boolean {
    const { despiteLength, despiteTime } = this.pacing.quotaOf(count, tables)
    const changes: Array<Change> = []
    let [length, isDone] = [0, true]
    for (const change of pending) {
      isDone = (length < knobs.lengthPerStep || changes.length < despiteLength) &&
        (changes.length < despiteTime || (changes.length < knobs.changesPerStep && isOver?.() !== true))
      if (!isDone) break
      length += this.write(change)
      changes.push(change)
    }
    this.pacing.took(changes.length, length, isDone)
    this.stoppedAt = isDone ? undefined : changes.at(-1)?.key ?? this.stoppedAt
    if (changes.length === 0) return isDone
    this.history.push({ changes, horizon: batches + underWay })
    this.step++
    this.changed += Math.max(changes.length, length / shortRowLength)
    return isDone
  }

  /** Returns the length of the row. */
  private write({ before, key, row }: Change): number {
    const own = Keys.encode(key)
    const place = this.spaceOf(undefined) + own
    const text = row && encode(row)
    invariant(before?.length !== 0, "a row that is to be replaced has never been in the store")
    this.store.set(place, text, before === undefined ? 0 : before.length)
    if (row !== undefined && text !== undefined) row.length = text.length
    if (before !== undefined) this.cache.replace(place, row)
    this.size += Number(row !== undefined) - Number(before !== undefined)
    if (row?.keys !== before?.keys) {
      for (const entry of this.entriesOnlyOf(before, row)) this.store.set(entry + own, undefined, present.length)
      for (const entry of this.entriesOnlyOf(row, before)) this.store.set(entry + own, present, 0)
    }
    return row === undefined ? 0 : row.length
  }

  /** The starts of the entries that one version of a row has in the indexes, and the other lacks. */
  private entriesOnlyOf(row: Row | undefined, other: Row | undefined): ReadonlyArray<string> {
    if (row === undefined || row.keys === noKeys) return []
    return Object.entries(row.keys).filter(([index, key]) => !isSame(key, other?.keyIn(index)))
      .map(([index, key]) => this.spaceOf(index) + Keys.encode(key))
  }
}
