/**
 * Interned rows of integers: equal rows share one id, counted from 0, and each row costs a few bytes.
 *
 * All rows lie end to end in one array. An open-addressing table finds a row by its hash and then compares every
 * integer, so two rows share an id only if they are equal.
 *
 * @module
 */

/**
 * The integer at an index that the caller knows to be within the array. The hottest loops write `ints[index] ?? 0`
 * instead, because V8 checks an imported function before each call.
 */
// The compiler types every indexed read as possibly undefined. Checking here would slow the innermost loop.
export const at = (ints: Int32Array, index: number): number => ints[index] as number

/** Makes room for at least `length` integers, and keeps the present ones. The array may be a new one. */
export const withRoom = (ints: Int32Array<ArrayBuffer>, length: number): Int32Array<ArrayBuffer> => {
  if (length <= ints.length) return ints
  let capacity = ints.length
  while (capacity < length) capacity = capacity < 1 << 26 ? capacity * 2 : capacity + (1 << 26)
  // Not `transfer`: once any buffer is detached, V8 checks for that at every access to every typed array.
  const larger = new Int32Array(capacity)
  larger.set(ints)
  return larger
}

/** Hashes the first `length` integers. */
export type Hash = (row: Int32Array, length: number) => number

/** The mixing steps of MurmurHash3 (Appleby, 2011), on whole integers. */
export const murmur: Hash = (row, length) => {
  let hash = length
  for (let i = 0; i < length; i++) {
    let word = Math.imul(row[i] ?? 0, 0xcc9e2d51)
    word = (word << 15) | (word >>> 17)
    hash ^= Math.imul(word, 0x1b873593)
    hash = (hash << 13) | (hash >>> 19)
    hash = (Math.imul(hash, 5) + 0xe6546b64) | 0
  }
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return hash ^ (hash >>> 16)
}

/** A set of rows of any length. */
export class Rows {
  /** Every row, end to end. `intern` may replace the array. */
  ints: Int32Array<ArrayBuffer> = new Int32Array(256)
  count = 0
  private starts = new Int32Array(64)
  /** Pairs of a row's hash and its id + 1, which is 0 in an empty place. */
  private table = new Int32Array(2 * 64)
  private mask = 63
  private readonly hash: Hash

  constructor(hash: Hash = murmur) {
    this.hash = hash
  }

  /** Where in `ints` the row begins. */
  start(id: number): number {
    return this.starts[id] ?? 0
  }

  /** Where in `ints` the row ends: the index after its last integer. */
  end(id: number): number {
    return this.starts[id + 1] ?? 0
  }

  get bytes(): number {
    return this.ints.byteLength + this.starts.byteLength + this.table.byteLength
  }

  /** The id of the row made of the first `length` integers. A new row gets the previous `count` as its id. */
  intern(row: Int32Array, length: number): number {
    const { mask, table } = this
    const hash = this.hash(row, length) | 0
    let place = hash & mask
    for (;;) {
      const id = (table[2 * place + 1] ?? 0) - 1
      if (id < 0) break
      if (table[2 * place] === hash && this.equals(id, row, length)) return id
      place = (place + 1) & mask
    }
    table[2 * place] = hash
    table[2 * place + 1] = this.count + 1
    return this.append(row, length)
  }

  private equals(id: number, row: Int32Array, length: number): boolean {
    const { ints } = this
    const start = this.start(id)
    if (this.end(id) - start !== length) return false
    for (let i = 0; i < length; i++) if (ints[start + i] !== row[i]) return false
    return true
  }

  private append(row: Int32Array, length: number): number {
    const id = this.count++
    const start = this.start(id)
    const ints = this.ints = withRoom(this.ints, start + length)
    for (let i = 0; i < length; i++) ints[start + i] = row[i] ?? 0
    this.starts = withRoom(this.starts, id + 2)
    this.starts[id + 1] = start + length
    if (this.count * 2 > this.mask) this.widen()
    return id
  }

  private widen(): void {
    const old = this.table
    const table = this.table = new Int32Array(old.length * 2)
    const mask = this.mask = this.mask * 2 + 1
    for (let from = 0; from < old.length; from += 2) {
      if (old[from + 1] === 0) continue
      let place = (old[from] ?? 0) & mask
      while (table[2 * place + 1] !== 0) place = (place + 1) & mask
      table[2 * place] = old[from] ?? 0
      table[2 * place + 1] = old[from + 1] ?? 0
    }
  }
}
