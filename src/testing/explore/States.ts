/**
 * The global states that a search has found, each with the state from which it was found.
 *
 * This is `Rows` for millions of rows of one width. It touches less memory, which is where the time goes.
 *
 * @module
 */

/** Rows lie in pages of 2^14, so that they are never copied. */
const pageBits = 14
const pageMask = 2 ** pageBits - 1

const noPage = new Int32Array(0)

/** The polynomial of a row's ids, mixed once at the end. */
const hashOf = (ints: Int32Array, start: number, width: number): number => {
  let hash = 0
  for (let i = 0; i < width; i++) hash = Math.imul(hash + (ints[start + i] ?? 0), 0x9e3779b1)
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  return hash ^ (hash >>> 15)
}

/** Interned rows: two share an id only if all their integers are equal. */
export class States {
  count = 0
  private readonly width: number = 0
  /** Each row is followed by its parent. */
  private readonly pages: Array<Int32Array> = []
  /** Open addressing. The bits of `mask` hold a row's id + 1, and the others the same bits of its hash. */
  private table = new Int32Array(2048)
  private mask = 2047

  constructor(width: number) {
    this.width = width
  }

  get bytes(): number {
    return 4 * this.count * (this.width + 1) + this.table.byteLength
  }

  /** The array that holds the row. */
  page(id: number): Int32Array {
    return this.pages[id >> pageBits] ?? noPage
  }

  /** Where in its page the row begins. */
  start(id: number): number {
    return (id & pageMask) * (this.width + 1)
  }

  row(id: number): Int32Array {
    return this.page(id).subarray(this.start(id), this.start(id) + this.width)
  }

  parent(id: number): number {
    return this.page(id)[this.start(id) + this.width] ?? 0
  }

  equals(id: number, row: Int32Array): boolean {
    const page = this.page(id)
    const start = this.start(id)
    for (let i = 0, { width } = this; i < width; i++) if (page[start + i] !== row[i]) return false
    return true
  }

  /** The id of a row. A new row gets this parent, and the previous `count` as its id. */
  intern(row: Int32Array, parent: number): number {
    const { mask, table } = this
    const hash = hashOf(row, 0, this.width)
    for (let place = hash & mask;; place = (place + 1) & mask) {
      const entry = table[place] ?? 0
      if (entry === 0) {
        table[place] = (hash & ~mask) | (this.count + 1)
        return this.append(row, parent)
      }
      if (((entry ^ hash) & ~mask) === 0 && this.equals((entry & mask) - 1, row)) return (entry & mask) - 1
    }
  }

  private append(row: Int32Array, parent: number): number {
    const { width } = this
    const id = this.count++
    if ((id & pageMask) === 0) this.addPage()
    const page = this.page(id)
    const start = this.start(id)
    for (let i = 0; i < width; i++) page[start + i] = row[i] ?? 0
    page[start + width] = parent
    if (this.count * 4 > this.mask * 3) this.widen()
    return id
  }

  private addPage(): void {
    this.pages.push(new Int32Array((this.width + 1) << pageBits))
  }

  private widen(): void {
    const table = this.table = new Int32Array(4 * this.table.length)
    const mask = this.mask = 4 * this.mask + 3
    for (let id = 0; id < this.count; id++) {
      const hash = hashOf(this.page(id), this.start(id), this.width)
      let place = hash & mask
      while (table[place] !== 0) place = (place + 1) & mask
      table[place] = (hash & ~mask) | (id + 1)
    }
  }
}
