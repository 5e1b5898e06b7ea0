/**
 * A secondary index: the keys of a table's rows, in another order.
 *
 * @module
 */
import { compare, type Key } from "./Key.ts"
import type { Side } from "./Range.ts"
import * as Tree from "./tree.ts"

/** It names its row by the key, so an index stays as it is when other fields of the row change. */
export interface Entry {
  readonly indexKey: Key
  readonly key: Key
}

/** The order of entries. */
export const order = (a: Entry, b: Entry): number => compare(a.indexKey, b.indexKey) || compare(a.key, b.key)

const load = Tree.loader(order)

/** The neighbours that have the same key in their index. */
export function* duplicatesIn(entries: Iterable<Entry>): Generator<readonly [Entry, Entry]> {
  let last: Entry | undefined
  for (const entry of entries) {
    if (last !== undefined && compare(last.indexKey, entry.indexKey) === 0) yield [last, entry]
    last = entry
  }
}

/** An immutable index. */
export class Index {
  static readonly empty: Index = Index.of([])
  private readonly tree: Tree.Tree<Entry, undefined>

  private constructor(tree: Tree.Tree<Entry, undefined>) {
    this.tree = tree
  }

  /** Takes over an array of entries in any order. */
  static of(entries: Array<Entry>): Index {
    return new Index(load(entries.sort(order), entries.map(() => undefined)))
  }

  get isEmpty(): boolean {
    return this.tree.isEmpty
  }

  *within(side: Side, reverse: boolean): Generator<Entry> {
    for (const [entry] of Tree.within(this.tree, ({ indexKey, key }) => side(indexKey, key), reverse)) yield entry
  }

  firstWithin(side: Side, reverse: boolean): Entry | undefined {
    return Tree.firstKey(this.tree, ({ indexKey, key }) => side(indexKey, key), reverse)
  }

  count(side: Side): number {
    return Tree.count(this.tree, ({ indexKey, key }) => side(indexKey, key))
  }

  /** A copy that its owner may change with `move`. O(1). */
  draft(): Index {
    return new Index(this.tree.clone())
  }

  /** Moves a row within a draft, into it, or out of it. */
  move(key: Key, from: Key | undefined, to: Key | undefined): void {
    if (from !== undefined) this.tree.delete({ indexKey: from, key })
    if (to !== undefined) this.tree.set({ indexKey: to, key }, undefined)
  }
}
