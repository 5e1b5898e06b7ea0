/**
 * A map for entries that come and go all the time, such as requests that wait for their answers.
 *
 * @module
 */

const minSetsPerMap = 64

/**
 * Like a `Map`, but its garbage dies young. When V8 rehashes a Map, the old table keeps its entries and points to the new
 * one. So once a table is in the old generation, all later ones follow it there, with everything that they held: about half
 * of all entries. Moving to a new Map now and then cuts that chain.
 *
 * An iteration may miss the changes from the next `set` on.
 */
export class InFlight<K, V> implements Iterable<[K, V]> {
  private map = new Map<K, V>()
  private setsLeft = minSetsPerMap

  get size(): number {
    return this.map.size
  }

  get(key: K): V | undefined {
    return this.map.get(key)
  }

  has(key: K): boolean {
    return this.map.has(key)
  }

  set(key: K, value: V): void {
    if (--this.setsLeft === 0) {
      this.map = new Map(this.map)
      this.setsLeft = minSetsPerMap + 2 * this.map.size
    }
    this.map.set(key, value)
  }

  /** Returns whether the key was there. */
  delete(key: K): boolean {
    return this.map.delete(key)
  }

  clear(): void {
    this.map.clear()
  }

  keys(): MapIterator<K> {
    return this.map.keys()
  }

  values(): MapIterator<V> {
    return this.map.values()
  }

  [Symbol.iterator](): MapIterator<[K, V]> {
    return this.map.entries()
  }
}
