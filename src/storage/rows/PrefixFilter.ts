/**
 * A Bloom filter for the beginnings of keys, up to each space in them. The database's own filters know only whole keys, but each
 * new row asks its unique indexes for a beginning, and an empty scan costs more than the row's write.
 *
 * @module
 */
import { type Interval, under } from "../../model/RowStore.ts"

/** A full stretch of an index has about 2,000 beginnings. */
const bits = 2 ** 14

const space = 32

const mixed = (hash: number, unit: number): number => Math.imul(hash ^ hash >>> 15 ^ unit, 0x9e3779b1)

/** The beginning that all keys of an interval share, if it is one that a filter knows. */
export const prefixOf = ({ from, to }: Interval): string | undefined =>
  from.endsWith(" ") && to === under(from).to ? from : undefined

/** The filter of one stretch. It never forgets a key. */
export class PrefixFilter {
  private readonly bytes = new DataView(new ArrayBuffer(bits / 8))

  add(key: string): void {
    for (let at = 0, hash = 0; at < key.length; at++) {
      const unit = key.charCodeAt(at)
      hash = mixed(hash, unit)
      if (unit !== space) continue
      this.set(hash >>> 4)
      this.set(hash >>> 18)
    }
  }

  /** False only if no key begins so. */
  mayHave(prefix: string): boolean {
    let hash = 0
    for (let at = 0; at < prefix.length; at++) hash = mixed(hash, prefix.charCodeAt(at))
    return this.has(hash >>> 4) && this.has(hash >>> 18)
  }

  private set(hash: number): void {
    const at = hash % bits >> 3
    this.bytes.setUint8(at, this.bytes.getUint8(at) | 1 << hash % 8)
  }

  private has(hash: number): boolean {
    return (this.bytes.getUint8(hash % bits >> 3) & 1 << hash % 8) !== 0
  }
}
