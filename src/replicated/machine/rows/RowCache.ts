/**
 * The rows of a store that were used last. They keep their decoded values.
 *
 * @module
 */
import { lentRows, type Row } from "../../../model/table/Rows.ts"

/** What a row takes besides its text, roughly. */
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
    if (this.length > this.maxLength) this.turn()
    this.length += row.length + overhead
    this.newer.set(key, row)
  }

  private turn(): void {
    const { newer, next, older } = this
    older.forEach((row, key) => lentRows.has(row) && (next === this ? newer.set(key, row) : next.add(key, row)))
    this.older = newer
    this.newer = new Map()
    this.length = 0
  }
}

/**
 * A row stays for long only if it is soon used again (Johnson and Shasha, "2Q", 1994). So a scan pushes out no busy rows, and most rows
 * of a large table are gone before the garbage collector has to move them. Each key is in one place at most.
 */
export class RowCache {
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
    this.usedOnce.add(key, row)
  }

  /** Notes a write. Only a row that was read lately is worth keeping. */
  replace(key: string, row: Row | undefined): void {
    this.usedAgain.replace(key, row)
    this.usedOnce.replace(key, row)
  }
}
