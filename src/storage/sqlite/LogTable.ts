/**
 * One log as a table: one row per entry, by index.
 *
 * @module
 */
import type { DatabaseSync, StatementSync } from "node:sqlite"
import * as JsonText from "../../model/JsonText.ts"
import { longLength, type LongText, type Source } from "../../model/Text.ts"
import type { Write } from "../contract.ts"
import * as Checksums from "./checksums.ts"
import { Damage } from "./failures.ts"
import { CompactedEntries } from "./CompactedEntries.ts"
import { entryIn, type SyncTrailer, trailerIn, withTrailer } from "./SyncTrailer.ts"
import { numberOf, type Row, textOf } from "./rows.ts"
import { run } from "./run.ts"
import { StoredTexts } from "./StoredTexts.ts"

type ChangeLog = Extract<Write, { readonly _tag: "ChangeLog" }>
type Entry = ChangeLog["writes"][number]

/** Runs a read that takes place long after a load, and handles its failure. */
export type Guard = (read: Source) => string

const anyLength = Number.MAX_SAFE_INTEGER

const tableOf = (id: number): string => `entries_${id}`

/** A log's entries. */
export class LogTable {
  readonly id: number
  /** The log's name, as JSON text. */
  readonly name: string
  private first: number
  private endIndex: number
  private readonly compacted: CompactedEntries
  private readonly texts = new StoredTexts()
  private readonly seed: number
  private readonly put: StatementSync
  private readonly checksumAt: StatementSync
  private readonly sumOf: StatementSync
  private readonly drop: StatementSync
  private readonly rowAt: StatementSync
  private readonly all: StatementSync
  private readonly last: StatementSync

  /** Opens a log whose table exists. */
  constructor(db: DatabaseSync, id: number, name: string, firstIndex: number) {
    const table = tableOf(id)
    this.id = id
    this.name = name
    this.first = firstIndex
    this.seed = Checksums.seedOfEntries(name)
    this.put = db.prepare(`INSERT OR REPLACE INTO ${table} (position, checksum, value) VALUES (?, ?, ?)`)
    this.checksumAt = db.prepare(`SELECT checksum FROM ${table} WHERE position = ?`)
    // The sum is cut to 32 bits, because SQLite's integers are larger than JavaScript's.
    this.sumOf = db.prepare(
      `SELECT coalesce(sum(checksum), 0) & 4294967295 AS sum FROM ${table} WHERE position >= ? AND position < ?`,
    )
    this.drop = db.prepare(`DELETE FROM ${table} WHERE position >= ? AND position < ?`)
    this.rowAt = db.prepare(`SELECT position, checksum, value FROM ${table} WHERE position = ?`)
    // SQLite knows the length of a value without reading it.
    this.all = db.prepare(
      `SELECT position, checksum, iif(octet_length(value) < ?, value, NULL) AS value FROM ${table} ORDER BY position`,
    )
    this.last = db.prepare(`SELECT position, checksum, value FROM ${table} ORDER BY position DESC LIMIT 1`)
    const last = this.last.get()?.position
    this.endIndex = typeof last === "number" && last >= firstIndex ? last + 1 : firstIndex
    this.compacted = new CompactedEntries(db, table, firstIndex, this.texts)
  }

  /** Makes the table of a new log. */
  static create(db: DatabaseSync, id: number, name: string, firstIndex: number): LogTable {
    // The position is SQLite's own row id. Such a row costs half as much as one with a composite key (`deno task bench
    // disk`).
    db.exec(
      `CREATE TABLE ${tableOf(id)} (position INTEGER PRIMARY KEY, checksum INTEGER NOT NULL, value TEXT NOT NULL)`,
    )
    return new LogTable(db, id, name, firstIndex)
  }

  get firstIndex(): number {
    return this.first
  }

  /** The index after the last entry. */
  get end(): number {
    return this.endIndex
  }

  /** Whether a change only adds entries, right after `end`. */
  isGrownBy({ endIndex, firstIndex, writes }: ChangeLog, end: number): boolean {
    return firstIndex === this.first && endIndex === end + writes.length && !this.compacted.isTimeToDrop &&
      writes.every(({ index }, i) => index === end + i)
  }

  /** Appends entries, the last one with the trailer of the sync. Returns the new sum of all checksums. */
  grow(entries: ReadonlyArray<Entry>, before: number, trailer: (sum: number) => SyncTrailer): number {
    let sum = before
    for (const [i, { index, value }] of entries.entries()) {
      const text = JsonText.stringify(value)
      sum = this.write(index, i < entries.length - 1 ? text : withTrailer(text, trailer(sum)), sum)
    }
    this.endIndex += entries.length
    return sum
  }

  /** The trailer of the last entry, if it has one. Its sum then includes that entry. */
  newestTrailer(): SyncTrailer | undefined {
    const row = this.last.get()
    if (row === undefined) return undefined
    const { checksum, text } = this.checked(row)
    const trailer = trailerIn(text)
    return trailer === undefined ? undefined : { ...trailer, sum: Checksums.plus(trailer.sum, checksum) }
  }

  /** Gives the log the bounds and entries of the change. Returns the new sum of all checksums. */
  change({ endIndex, firstIndex, writes }: ChangeLog, before: number): number {
    let sum = this.dropped(Math.max(endIndex, this.first), this.endIndex, before)
    if (firstIndex > this.first) this.compacted.grew()
    // If the log begins earlier again, no old entry may remain in its range.
    else if (firstIndex < this.first) sum = this.compacted.dropAll(this.first, sum)
    const [keptFrom, keptTo] = [Math.max(firstIndex, this.first), Math.min(endIndex, this.endIndex)]
    for (const { index, value } of writes) {
      if (index >= keptFrom && index < keptTo) sum = Checksums.minus(sum, this.replaced(index))
      sum = this.write(index, JSON.stringify(value), sum)
    }
    this.first = firstIndex
    this.endIndex = endIndex
    return this.compacted.dropSome(firstIndex, sum)
  }

  /** Checks all rows. Returns the sum with their checksums. */
  check(before: number): number {
    return this.scan(before, anyLength, (row) => this.checked(row))
  }

  /** Reads and checks all entries, and adds the checksums of all rows to the sum. With a guard, long texts stay on the disk. */
  read(before: number, guard?: Guard): { readonly entries: ReadonlyArray<unknown>; readonly sum: number } {
    const entries: Array<unknown> = []
    const sum = this.scan(before, guard === undefined ? anyLength : longLength, (row, position) => {
      if (guard !== undefined && row.value === null) {
        if (position >= this.first) entries.push(this.texts.at(position, this.sourceOf(position, guard)))
        return
      }
      const { text } = this.checked(row)
      if (position >= this.first) entries.push(JSON.parse(entryIn(text)))
    })
    return { entries, sum }
  }

  /** Lets a text depend on the entry that has its content. */
  hold(index: number, text: LongText, guard: Guard): void {
    this.texts.hold(index, text, this.sourceOf(index, guard))
  }

  private sourceOf(index: number, guard: Guard): Source {
    return () =>
      guard(() => {
        const row = this.rowAt.get(index)
        const content: unknown = row && JSON.parse(entryIn(this.checked(row).text))
        if (typeof content !== "string") throw new Damage(`the log ${this.name} has no text at entry ${index}`)
        return content
      })
  }

  /**
   * Visits all rows in order, even compacted ones that are not deleted yet, and adds their checksums to the sum. If
   * `iterate` misses a row, the sum reveals it. Values of `tooLong` bytes or more are left out.
   */
  private scan(before: number, tooLong: number, visit: (row: Row, position: number) => void): number {
    let sum = before
    let index = this.first
    for (const row of this.all.iterate(tooLong)) {
      const position = numberOf(row, "position")
      visit(row, position)
      if (position >= this.first && position !== index++) {
        throw new Damage(`the log ${this.name} has no entry ${index - 1}`)
      }
      sum = Checksums.plus(sum, numberOf(row, "checksum"))
    }
    return sum
  }

  private checked(row: Row): { readonly position: number; readonly checksum: number; readonly text: string } {
    const [position, checksum, text] = [numberOf(row, "position"), numberOf(row, "checksum"), textOf(row, "value")]
    if (checksum !== Checksums.ofEntry(this.seed, position, text)) {
      throw new Damage(`the log ${this.name} is damaged at entry ${position}`)
    }
    return { position, checksum, text }
  }

  private write(index: number, text: string, before: number): number {
    const checksum = Checksums.ofEntry(this.seed, index, text)
    run(this.put, index, checksum, text)
    this.compacted.written(text.length)
    return Checksums.plus(before, checksum)
  }

  /** Drops the entries from one index up to another. Returns the sum without them. */
  private dropped(from: number, to: number, before: number): number {
    if (from >= to) return before
    const row = this.sumOf.get(from, to)
    this.texts.releaseAll(from, to)
    run(this.drop, from, to)
    return row === undefined ? before : Checksums.minus(before, numberOf(row, "sum"))
  }

  private replaced(index: number): number {
    this.texts.release(index)
    const row = this.checksumAt.get(index)
    if (row === undefined) throw new Damage(`the log ${this.name} has no entry ${index}`)
    return numberOf(row, "checksum")
  }
}
