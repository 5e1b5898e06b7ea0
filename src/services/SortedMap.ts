/**
 * An immutable map with string keys, sorted by their UTF-16 code units. A change costs O(log n) and leaves the old map
 * unchanged. It is a copy-on-write B+ tree from `sorted-btree`.
 *
 * @module
 */
import { Schema, SchemaTransformation } from "effect"
import { BTreeEx } from "sorted-btree/extended/index.js"
import type { ChangedRows } from "../model/digest/differences.ts"
import { rows } from "../model/digest/Digest.ts"

/** A key and its value. */
export type Pair<A> = readonly [key: string, value: A]

/** An immutable map with sorted string keys. */
export class SortedMap<A> implements Iterable<Pair<A>> {
  readonly #tree: BTreeEx<string, A>

  private constructor(tree: BTreeEx<string, A>) {
    this.#tree = tree
  }

  /** Makes a map of these pairs. If a key occurs twice, the later pair wins. */
  static from<A = never>(pairs: Iterable<Pair<A>>): SortedMap<A> {
    return new SortedMap(new BTreeEx<string, A>(Array.from(pairs, ([key, value]) => [key, value])))
  }

  /** Finds the values that differ between two maps. It skips the nodes that their trees share. */
  static readonly changed: ChangedRows = (now, before, visit) => {
    if (now === before) return
    const treeOf = (map: unknown): BTreeEx<string, unknown> => map instanceof SortedMap ? map.#tree : new BTreeEx()
    treeOf(now).diffAgainst(
      treeOf(before),
      (key, value) => visit(key, value, undefined),
      (key, value) => visit(key, undefined, value),
      visit,
    )
  }

  /** The number of keys. */
  get size(): number {
    return this.#tree.size
  }

  /** The first pair, if there is any. */
  get first(): Pair<A> | undefined {
    return this.#tree.nextHigherPair(undefined)
  }

  /** The value of a key, or `undefined` if the map does not have it. */
  get(key: string): A | undefined {
    return this.#tree.get(key)
  }

  /** Whether the map has a key. */
  has(key: string): boolean {
    return this.#tree.has(key)
  }

  /** Sets the value of a key. */
  set(key: string, value: A): SortedMap<A> {
    return new SortedMap(this.#tree.with(key, value, true))
  }

  /** Removes a key. Returns the same map if it does not have the key. */
  delete(key: string): SortedMap<A> {
    return this.has(key) ? new SortedMap(this.#tree.without(key)) : this
  }

  /** The pairs from a key on, in order. */
  from(key: string): Iterable<Pair<A>> {
    return { [Symbol.iterator]: () => this.#tree.entries(key) }
  }

  /** All pairs, in order. */
  [Symbol.iterator](): Iterator<Pair<A>> {
    return this.#tree.entries()
  }
}

/** The Schema of a map whose values contain their own key. Its JSON is an array of the values, in order. */
export const schema = <A>(
  value: Schema.Codec<A, unknown>,
  keyOf: (value: A) => string,
): Schema.Codec<SortedMap<A>, unknown> =>
  Schema.Array(value).pipe(
    Schema.decodeTo(
      Schema.declare((input): input is SortedMap<A> => input instanceof SortedMap, rows(value, SortedMap.changed)),
      SchemaTransformation.transform<SortedMap<A>, ReadonlyArray<A>>({
        decode: (values) => SortedMap.from(values.map((value) => [keyOf(value), value])),
        encode: (map) => Array.from(map, ([, value]) => value),
      }),
    ),
  )
