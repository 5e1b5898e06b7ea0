/**
 * Entries that no longer belong to a log, because a snapshot has replaced them. Deleting them all at once would block
 * the node: for a third of a second with 64 MiB in entries of 400 bytes. So a few are deleted at a time, as the log
 * grows.
 *
 * @module
 */
import type { DatabaseSync, StatementSync } from "node:sqlite"
import * as Checksums from "./checksums.ts"
import { numberOf } from "./rows.ts"
import { run } from "./run.ts"
import type { StoredTexts } from "./StoredTexts.ts"

/**
 * Some are deleted each time that this much was written to the log, and not more often, because each changed page has a
 * cost.
 */
const lengthBetween = 1_048_576

/** The approximate size of an entry besides its value. */
const overhead = 512

/** The length to delete for each length that was written. So the file hardly grows, and no entry stays for long. */
const perWritten = 2

/** Before the first position. */
const none = -1

/**
 * The number of entries to read at once. Each may be on its own page, which is read in vain if the entry is not
 * deleted.
 */
const readAtOnce = 8

/** The entries in a log's table before the log's first index. Lengths are approximate: in bytes, or in UTF-16 units. */
export class CompactedEntries {
  private isEmpty: boolean
  private length = 0
  private readonly oldest: StatementSync
  private readonly drop: StatementSync
  private readonly texts: StoredTexts

  constructor(db: DatabaseSync, table: string, firstIndex: number, texts: StoredTexts) {
    this.texts = texts
    this.oldest = db.prepare(
      `SELECT position, checksum, octet_length(value) AS length FROM ${table} ` +
        `WHERE position > ? AND position < ? ORDER BY position LIMIT ${readAtOnce}`,
    )
    this.drop = db.prepare(`DELETE FROM ${table} WHERE position <= ?`)
    this.isEmpty = this.oldest.get(none, firstIndex) === undefined
  }

  /** Call this when the log begins later than before, which compacts more entries. */
  grew(): void {
    this.isEmpty = false
  }

  /** Call this for each entry that was written, with the length of its value. */
  written(length: number): void {
    this.length += length + overhead
  }

  get isTimeToDrop(): boolean {
    return this.length >= lengthBetween
  }

  /** Deletes some entries if it is time to. Returns the sum of all checksums without theirs. */
  dropSome(firstIndex: number, before: number): number {
    if (!this.isTimeToDrop) return before
    const length = perWritten * this.length
    this.length = 0
    return this.dropOldest(firstIndex, length, before)
  }

  /** Deletes all entries. Returns the sum of all checksums without theirs. */
  dropAll(firstIndex: number, before: number): number {
    return this.dropOldest(firstIndex, Infinity, before)
  }

  /** Deletes the oldest entries, up to this total length or a little more. */
  private dropOldest(firstIndex: number, length: number, before: number): number {
    if (this.isEmpty) return before
    let [sum, left, last] = [before, length, none]
    while (left > 0 && !this.isEmpty) {
      const rows = this.oldest.all(last, firstIndex)
      for (const row of rows) {
        if (left <= 0) break
        left -= numberOf(row, "length") + overhead
        sum = Checksums.minus(sum, numberOf(row, "checksum"))
        last = numberOf(row, "position")
      }
      this.isEmpty = rows.length < readAtOnce && left > 0
    }
    if (last === none) return sum
    this.texts.releaseAll(0, last + 1)
    run(this.drop, last)
    return sum
  }
}
