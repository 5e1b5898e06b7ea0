/**
 * Goes through one due index of a table while that table changes, and finds each due row once.
 *
 * New rows come after all older ones in the index, and going through a large burst takes seconds. So where the order does not matter, a scan
 * can skip to the present. It leaves a *gap*, and goes through that when it has time.
 *
 * @module
 */
import { Iterable } from "effect"
import { invariant } from "../../../internal/invariant.ts"
import type { DueIndex } from "../../../model/table/Definition.ts"
import { compare, type Cursor, spanOf } from "../../../model/table/Key.ts"
import type { Rows } from "../../../model/table/Rows.ts"
import { DueRow, type DueRows, type DueTable, isAfter } from "./DueRows.ts"
import type { Timestamp } from "../run/Timestamp.ts"

/** A part of a scan. It finds rows that follow each other in the index. */
export interface Stage {
  /** The next due rows. Call `DueScan.follow` first. */
  readonly advance: (timestamp: Timestamp) => Iterable<DueRow>
}

/** The rows after one position, up to and including another. */
interface Gap extends Stage {
  after: Cursor | undefined
  readonly last: Cursor
}

const contains = ({ after, last }: Gap, position: Cursor): boolean =>
  (after === undefined || isAfter(position, after)) && !isAfter(position, last)

/** Each changed row is compared with all gaps. */
const maxGaps = 8

/** Going through fewer rows takes only a few slices. */
export const minGapRows = 2048

/** Invariant: it has found each row of `seen` that lies at or before `last` in the index, and in no gap. */
export class DueScan implements Stage {
  private gaps: ReadonlyArray<Gap> = []
  private last: Cursor | undefined
  private seen: Rows | undefined
  /** The time up to which no row lies after `last`, if that is known. */
  private completeMs: number | undefined
  private readonly all: () => DueRows
  private readonly table: DueTable
  readonly index: DueIndex

  constructor(all: () => DueRows, table: DueTable, index: DueIndex) {
    this.all = all
    this.table = table
    this.index = index
  }

  /** The latest rows come first, and then the gaps from the oldest on. */
  get stages(): ReadonlyArray<Stage> {
    return [this, ...this.gaps]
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
      const position: Cursor = [atMs, key]
      if (last === undefined || isAfter(position, last)) {
        if (Number(atMs) <= (this.completeMs ?? -Infinity)) this.completeMs = undefined
      } else if (!this.gaps.some((gap) => contains(gap, position))) visit(new DueRow(table, index, position))
    })
  }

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

  /**
   * If very many rows are due, and their order does not matter, leaves all but the latest for later. Those include what has come
   * just before this scan began, as it does after each stop of a batch.
   */
  skipToLatest(count: number, timestamp: Timestamp): void {
    const { index, last: after, table } = this
    if (!table.isBuiltIn || index !== "due" || this.gaps.length >= maxGaps) return
    const [rows, lte] = [this.all().rowsOf(table), this.presentOf(timestamp)]
    if (lte === this.completeMs || rows === undefined || rows.size < minGapRows || !rows.isBuilt(index)) return
    if (rows.count({ index, after, lte }) < minGapRows + count) return
    const [end] = Iterable.drop(rows.rows.contents.entries(spanOf({ index, lte, reverse: true })), count)
    invariant(end !== undefined, "fewer rows are due than were counted")
    const gap: Gap = { after, last: [end.indexKey, end.key], advance: () => this.within(gap) }
    this.gaps = [...this.gaps, gap]
    this.last = gap.last
    this.seen = rows.rows
  }

  /** The present, by the clock of its index. */
  presentOf({ dateMs, nowMs }: Timestamp): number {
    return this.index === "due" ? nowMs : dateMs ?? nowMs
  }

  private *within(gap: Gap): Generator<DueRow> {
    const { index, rows, table } = this
    if (rows === undefined) return
    for (const { indexKey, key } of rows.contents.entries(spanOf({ index, after: gap.after }))) {
      if (isAfter([indexKey, key], gap.last)) break
      yield new DueRow(table, index, gap.after = [indexKey, key])
    }
    this.gaps = this.gaps.filter((other) => other !== gap)
  }

  private get rows(): Rows | undefined {
    const rows = this.all().rowsOf(this.table)
    return rows?.isBuilt(this.index) ? rows.rows : undefined
  }
}
