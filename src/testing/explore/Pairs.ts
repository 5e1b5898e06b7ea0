/**
 * A table from pairs of integers to integers.
 *
 * @module
 */

/** The most integers in a grid. */
const largestGrid = 2 ** 21

/** Maps pairs of integers to integers, all from 0. Small pairs are found in a grid, without hashing. */
export class Pairs {
  count = 0
  /** Open addressing with three integers per place: the pair, and its value + 1, which is 0 in an empty place. */
  private table = new Int32Array(3 * 64)
  private mask = 63
  /** Copies of the values + 1, in a row for each first integer. */
  private grid = new Int32Array(1)
  private rows = 1
  private columns = 1

  get bytes(): number {
    return this.table.byteLength + this.grid.byteLength
  }

  /** The value of a pair, or -1 if it has none. */
  get(first: number, second: number): number {
    const copy = first < this.rows && second < this.columns ? this.grid[first * this.columns + second] ?? 0 : 0
    return (copy > 0 ? copy : this.find(first, second)) - 1
  }

  /** Gives a value to a pair that has none, and returns it. */
  add(first: number, second: number, value: number): number {
    if (++this.count * 2 > this.mask) this.widen()
    this.write(first, second, value + 1)
    if (first >= this.rows || second >= this.columns) this.cover(first, second)
    return value
  }

  clear(): void {
    this.table.fill(0)
    this.grid.fill(0)
    this.count = 0
  }

  private find(first: number, second: number): number {
    const stored = this.table[this.place(first, second) + 2] ?? 0
    if (first < this.rows && second < this.columns) this.grid[first * this.columns + second] = stored
    return stored
  }

  /** Starts a new grid with room for this pair, unless it would be too large. */
  private cover(first: number, second: number): void {
    const rows = first < this.rows ? this.rows : 2 * first
    const columns = second < this.columns ? this.columns : second + (second >> 1) + 1
    if (rows * columns > largestGrid) return
    this.grid = new Int32Array(rows * columns)
    this.rows = rows
    this.columns = columns
  }

  /** The place of the pair, or the free place where it belongs. */
  private place(first: number, second: number): number {
    const { mask, table } = this
    // Knuth's multiplicative hashing, with a different odd constant for each integer.
    const hash = Math.imul(first, 0x9e3779b1) ^ Math.imul(second, 0x85ebca6b)
    for (let slot = hash ^ (hash >>> 15);; slot++) {
      const place = 3 * (slot &= mask)
      if (table[place] === first && table[place + 1] === second || table[place + 2] === 0) return place
    }
  }

  private write(first: number, second: number, stored: number): void {
    const place = this.place(first, second)
    this.table[place] = first
    this.table[place + 1] = second
    this.table[place + 2] = stored
  }

  private widen(): void {
    const old = this.table
    this.table = new Int32Array(old.length * 2)
    this.mask = this.mask * 2 + 1
    for (let from = 0; from < old.length; from += 3) {
      if (old[from + 2] !== 0) this.write(old[from] ?? 0, old[from + 1] ?? 0, old[from + 2] ?? 0)
    }
  }
}
