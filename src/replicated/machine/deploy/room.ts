/**
 * The memory and the disk space that it takes to fit stored data to a program, and how much of those there is.
 *
 * @module
 */
import { sizeOf } from "../../../internal/counted.ts"
import type { Key } from "../../../model/table/Key.ts"
import { Row, Rows, type Stored } from "../../../model/table/Rows.ts"
import * as Keys from "../rows/keys.ts"
import { type BeginSlice, type IsOver, untimed, type Watchdog } from "../run/slice.ts"
import { compareTables, type Move, tablesWithin } from "../stored/moves.ts"
import { estimateSum, isFlat } from "../stored/Stored.ts"

/** What the tightest node has: memory for data, and the disk space that is left until it is full. */
export interface Room {
  readonly memoryBytes: number
  readonly diskBytes: number
}

/** What the nodes allow a leader's upkeep. */
export interface Allowance {
  readonly room: Room
  /** Whether it may write nothing for now, or only what takes no further room, or anything. */
  readonly permits: "nothing" | "no growth" | "anything"
  /** Notes that it has rewritten rows of this size. */
  rewrote(bytes: number): void
}

/** The room and the time that a state machine has for such work. */
export interface Resources {
  readonly allowance: Allowance
  readonly beginSlice: BeginSlice
  /** Default: the code of a service may take any time for its stored data. */
  readonly watchdog?: Watchdog | undefined
  /** Whether the running code is about to be stopped, or has been. Default: it never is. */
  readonly isStopNear?: (() => boolean) | undefined
  /** The setting `partition` of its node. Default: 0. */
  readonly partition?: number | undefined
  /** Runs a handler, and reports the errors that escape from it later. Default: they take their usual way. */
  readonly contain?: <A>(where: string, run: () => A) => A
}

const boundless: Room = { memoryBytes: Infinity, diskBytes: Infinity }

/** The resources of a machine that serves nobody. */
export const offline = (room: Room = boundless): Resources => ({
  allowance: { room, permits: "anything", rewrote: () => {} },
  beginSlice: untimed,
})

/** What a row or an entry of an index takes in a store, and a row in the heap, besides its text. */
const [overheadOnDisk, overheadInHeap] = [30, 128]

const utf8 = new TextEncoder()

/** The size of a table's rows, by a sample. */
const bytesOfTable = (rows: Rows, overhead: number): number =>
  Math.round(estimateSum(rows, (row, key) => bytesOfRow(key, row) + overhead))

/** The size of a value, by samples of its tables. */
export const bytesOf = (stored: Stored): number =>
  stored instanceof Rows
    ? bytesOfTable(stored, 0)
    : typeof stored !== "object" || stored === null || isFlat(stored)
    ? utf8.encode(JSON.stringify(stored)).length
    : Object.values<Stored>(stored).reduce((sum: number, part) => sum + bytesOf(part), 0)

/** What a row takes on a disk, with its entries in the indexes. */
export const bytesOfRow = (key: Key, { keys, stored }: Row): number => {
  const own = Keys.encode(key).length + overheadOnDisk
  return Object.values(keys).reduce(
    (sum: number, indexKey) => sum + Keys.encode(indexKey).length + own,
    bytesOf(stored) + bytesOf(keys) + own,
  )
}

/** A smaller table needs no room. If it moves, it travels whole, which older versions of Synod can read too. */
const minBytes = 65_536

/** A node joins the parts of a write set into one string, and V8 allows about twice this length. */
const maxWrittenBytes = 2 ** 28

/** The moves that a write set should name, if any. */
export const movesBetween = (now: Stored | undefined, before: Stored | undefined): ReadonlyArray<Move> | undefined => {
  const large = compareTables(now, before).moved.filter(({ rows }) => bytesOfTable(rows, 0) > minBytes)
  return large.length === 0 ? undefined : large.map(({ from, to }) => ({ from, to }))
}

const bytesBesideTables = (state: Stored): number =>
  tablesWithin(state).reduce((bytes, { rows }) => bytes - bytesOfTable(rows, 0), bytesOf(state))

/** Counts the rows that one step holds in memory, and throws before they are too many. */
export class Meter {
  /** Whether it has thrown. */
  hasStopped = false
  /** The size of the rows that the step has read, and of those that it has made. */
  private read = 0
  private made = 0
  private madeOnDisk = 0
  private readonly room: Room
  private readonly isOver: IsOver

  constructor(room: Room = boundless, isOver: IsOver = untimed()) {
    this.room = room
    this.isOver = isOver
  }

  /** The rows are in the state, and in the log as well. */
  get needs(): Room {
    return { memoryBytes: 2 * Math.max(this.read, this.made), diskBytes: this.madeOnDisk }
  }

  /** Counts a row, or all tables in a value. */
  load(part: Row | Stored): void {
    if (part instanceof Row) this.read += bytesOfRow(0, part) + overheadInHeap
    else for (const { rows } of tablesWithin(part)) this.read += bytesOfTable(rows, overheadInHeap)
    if (this.isOver()) this.stop("its time is over")
    this.check()
  }

  /** Counts what a step has made. A table that it has put into a list travels whole, too. */
  add(now: Stored, before: Stored): void {
    const beside = Math.max(0, bytesBesideTables(now) - bytesBesideTables(before))
    this.made += beside
    this.madeOnDisk += beside
    for (const { rows } of compareTables(now, before).made) {
      this.made += bytesOfTable(rows, overheadInHeap)
      this.madeOnDisk += bytesOfTable(rows, 0)
    }
    this.check()
  }

  private check(): void {
    const { needs, room } = this
    if (needs.memoryBytes > Math.max(room.memoryBytes, minBytes)) {
      this.stop(
        `it would hold more than ${sizeOf(room.memoryBytes / 2)} of rows at once, which is half of a node's memory ` +
          "for data. Keep the table as it is and copy its rows in calls, or raise --max-old-space-size on all nodes",
      )
    }
    if (needs.diskBytes > maxWrittenBytes) {
      this.stop(
        `it would write about ${sizeOf(needs.diskBytes)} of rows, and one step may write ${sizeOf(maxWrittenBytes)}. ` +
          "Keep the table as it is and copy its rows in calls",
      )
    }
    if (needs.diskBytes > Math.max(room.diskBytes, minBytes)) {
      this.stop(
        `it would write about ${sizeOf(needs.diskBytes)} of rows, and a node's disk has room for ` +
          `${sizeOf(room.diskBytes)}. Delete data first, or give the nodes larger disks`,
      )
    }
  }

  private stop(why: string): never {
    this.hasStopped = true
    throw new Error(why)
  }
}
