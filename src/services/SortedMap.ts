/**
 * An immutable map with string keys, sorted by their UTF-16 code units. A change costs O(log n) and leaves the old map
 * unchanged. It is a copy-on-write B+ tree from `sorted-btree`.
 *
 * @module
 */
import { Schema, SchemaTransformation } from "effect"
import { BTreeEx } from "sorted-btree/extended/index.js"
import { type ChangedRows, rows } from "../model/digest/rows.ts"

/** A key and its value. */
export type Pair<A> = readonly [key: string, value: A]

/** The edits that led to a version of a map, newest first, back to one that `changed` has seen. */
type Edits =
  | { readonly count: 0; readonly last?: never }
  | {
    readonly count: number
    readonly last: Edits
    readonly key: string
    readonly now: unknown
    readonly before: unknown
  }

/** Edits keep old values alive. A map forgets them if nobody asks for so long. */
const mostEdits = 1024

/** An immutable map with sorted string keys. */
export class SortedMap<A> implements Iterable<Pair<A>> {
  readonly #tree: BTreeEx<string, A>
  /** Only maps whose digest is taken record their edits, and only from one digest to the next. */
  #edits: Edits | undefined

  /** The last look-up. An edit needs the old value, which its handler has usually just read. */
  #foundKey: string | undefined
  #found: A | undefined

  private constructor(tree: BTreeEx<string, A>, edits?: Edits) {
    this.#tree = tree
    this.#edits = edits
  }

  /** Makes a map of these pairs. If a key occurs twice, the later pair wins. */
  static from<A = never>(pairs: Iterable<Pair<A>>): SortedMap<A> {
    return new SortedMap(new BTreeEx<string, A>(Array.from(pairs, ([key, value]) => [key, value])))
  }

  /**
   * Finds the values that differ between two maps. If one was made from the other, it goes through the edits between them,
   * which is several times as fast as comparing the nodes that their trees do not share.
   */
  static readonly changed: ChangedRows = (now, before, visit) => {
    if (now === before) return
    const mapOf = (map: unknown): SortedMap<unknown> => map instanceof SortedMap ? map : SortedMap.from([])
    const [next, last] = [mapOf(now), mapOf(before)]
    let first = next.#edits
    while (first !== undefined && first !== last.#edits) first = first.last
    if (first === undefined) {
      next.#tree.diffAgainst(
        last.#tree,
        (key, value) => visit(key, value, undefined),
        (key, value) => visit(key, undefined, value),
        visit,
      )
    } else {
      for (let at = next.#edits; at !== first && at?.last !== undefined; at = at.last) visit(at.key, at.now, at.before)
    }
    next.#edits = { count: 0 }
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
    if (key !== this.#foundKey) {
      this.#found = this.#tree.get(key)
      this.#foundKey = key
    }
    return this.#found
  }

  /** Whether the map has a key. */
  has(key: string): boolean {
    return this.#tree.has(key)
  }

  /** Sets the value of a key. */
  set(key: string, value: A): SortedMap<A> {
    return new SortedMap(this.#tree.with(key, value, true), this.#edited(key, value))
  }

  /** Removes a key. Returns the same map if it does not have the key. */
  delete(key: string): SortedMap<A> {
    return this.has(key) ? new SortedMap(this.#tree.without(key), this.#edited(key, undefined)) : this
  }

  /** The pairs from a key on, in order. */
  from(key: string): Iterable<Pair<A>> {
    return { [Symbol.iterator]: () => this.#tree.entries(key) }
  }

  /** All pairs, in order. */
  [Symbol.iterator](): Iterator<Pair<A>> {
    return this.#tree.entries()
  }

  #edited(key: string, now: A | undefined): Edits | undefined {
    const last = this.#edits
    if (last === undefined || last.count === mostEdits) return undefined
    return { count: last.count + 1, last, key, now, before: this.get(key) }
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
