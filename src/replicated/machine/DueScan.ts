/**
 * Goes through one due index of a table while that table changes, and finds each due row once.
 *
 * @module
 */
import type { DueIndex } from "../../model/table/Definition.ts"
import { compare, type Cursor, spanOf } from "../../model/table/Key.ts"
import type { Rows } from "../../model/table/Rows.ts"
import { DueRow, type DueRows, type DueTable, isAfter } from "./DueRows.ts"
import type { Timestamp } from "./Timestamp.ts"

/** Invariant: it has found each row of `seen` that lies at or before `last` in the index. */
export class DueScan {
  private last: Cursor | undefined
  private seen: Rows | undefined
  /** The time up to which no row lies after `last`, if that is known. */
  private completeMs: number | undefined
  private readonly all: () => DueRows
  private readonly table: DueTable
  private readonly index: DueIndex

  constructor(all: () => DueRows, table: DueTable, index: DueIndex) {
    this.all = all
    this.table = table
    this.index = index
  }

  /** Whether it has passed rows that are not due any more, because the date was set back. */
  isAheadOf(timestamp: Timestamp): boolean {
    return this.last !== undefined && compare(this.last[0], this.presentOf(timestamp)) > 0
  }

  /** Visits the rows that have been put behind it since it last looked. */
  follow(visit: (row: DueRow) => void): void {
    const { index, last, rows, seen, table } = this
    this.seen = rows
    if (rows === seen || (last === undefined && this.completeMs === undefined)) return
    rows?.visitDifferences(seen, (key, row, old) => {
      const atMs = row?.keyIn(index)
      if (atMs === undefined || atMs === old?.keyIn(index)) return
      if (last !== undefined && !isAfter([atMs, key], last)) visit(new DueRow(table, index, [atMs, key]))
      else if (Number(atMs) <= (this.completeMs ?? -Infinity)) this.completeMs = undefined
    })
  }

  /** The next due rows. Call `follow` first. */
  *advance(timestamp: Timestamp): Generator<DueRow> {
    const { index, last: after, rows, table } = this
    const presentMs = this.presentOf(timestamp)
    if (rows === undefined || presentMs === this.completeMs) return
    this.seen = rows
    this.completeMs = undefined
    for (const { indexKey, key } of rows.contents.entries(spanOf({ index, after, lte: presentMs }))) {
      yield new DueRow(table, index, this.last = [indexKey, key])
    }
    this.completeMs = presentMs
  }

  /** The present, by the clock of its index. */
  presentOf({ dateMs, nowMs }: Timestamp): number {
    return this.index === "due" ? nowMs : dateMs ?? nowMs
  }

  private get rows(): Rows | undefined {
    const rows = this.all().rowsOf(this.table)
    return rows?.isBuilt(this.index) ? rows.rows : undefined
  }
}
