/**
 * The rows of a store that were used last. They keep their decoded values.
 *
 * @module
 */
import { lentRows, type Row } from "../../../model/table/Rows.ts"

/** What a row takes besides its text, roughly. */
const overhead = 256

/** Two generations of rows. When the newer one is full, the older one is dropped. */
export class RowCache {
  private newer = new Map<string, Row>()
  private older = new Map<string, Row>()
  private length = 0
  private readonly maxLength: number

  /** Each generation has rows of about this length. */
  constructor(maxLength: number) {
    this.maxLength = maxLength
  }

  get(key: string): Row | undefined {
    const recent = this.newer.get(key)
    if (recent !== undefined) return recent
    const row = this.older.get(key)
    if (row !== undefined) this.set(key, row)
    return row
  }

  /** Notes a write. Only a row that was read lately is worth keeping. */
  replace(key: string, row: Row | undefined): void {
    const old = this.newer.get(key)
    if (old === undefined || row === undefined) {
      this.newer.delete(key)
      return void this.older.delete(key)
    }
    this.length += row.length - old.length
    this.newer.set(key, row)
  }

  set(key: string, row: Row): void {
    if (this.length > this.maxLength) this.turn()
    this.length += row.length + overhead
    this.newer.set(key, row)
  }

  private turn(): void {
    const { newer, older } = this
    older.forEach((row, key) => lentRows.has(row) && !newer.has(key) && newer.set(key, row))
    this.older = newer
    this.newer = new Map()
    this.length = 0
  }
}
