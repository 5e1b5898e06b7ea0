/**
 * Where the rows of a table and their indexes are: in the heap, or in a node's store.
 *
 * @module
 */
import { all, compare, isSame, type Key, type Side, type Span } from "./Key.ts"
import * as Tree from "./tree.ts"

/** An entry of an index. It names its row by the key, so it stays as it is when other fields of the row change. */
export interface Entry {
  readonly indexKey: Key
  readonly key: Key
}

export const order = (a: Entry, b: Entry): number => compare(a.indexKey, b.indexKey) || compare(a.key, b.key)

const loadEntries = Tree.loader(order)

/** The neighbours that have the same key in their index. */
export function* duplicatesIn(entries: Iterable<Entry>): Generator<readonly [Entry, Entry]> {
  let last: Entry | undefined
  for (const entry of entries) {
    if (last !== undefined && compare(last.indexKey, entry.indexKey) === 0) yield [last, entry]
    last = entry
  }
}

/** An immutable secondary index: the keys of a table's rows, in another order. */
class Index {
  static readonly empty: Index = Index.of([])
  private readonly tree: Tree.Tree<Entry, undefined>

  private constructor(tree: Tree.Tree<Entry, undefined>) {
    this.tree = tree
  }

  /** Takes over an array of entries in any order. */
  static of(entries: Array<Entry>): Index {
    return new Index(loadEntries(entries.sort(order), entries.map(() => undefined)))
  }

  get isEmpty(): boolean {
    return this.tree.isEmpty
  }

  *within(side: Side, reverse: boolean): Generator<Entry> {
    for (const [entry] of Tree.within(this.tree, ({ indexKey, key }) => side(indexKey, key), reverse)) yield entry
  }

  firstWithin(side: Side, reverse: boolean): Entry | undefined {
    // The next due row is looked up after every change.
    const lowest = reverse ? undefined : this.tree.minKey()
    if (lowest !== undefined && side(lowest.indexKey, lowest.key) === 0) return lowest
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

/** One version of the rows. In the order of a table's own keys, both keys of an entry are the same. */
export interface Contents<Row> {
  readonly size: number
  /** The indexes that have any row. */
  readonly indexNames: ReadonlyArray<string>
  get(key: Key): Row | undefined
  /** The row with this key if it is in memory; `undefined` if it is only in a store. */
  peek(key: Key): Row | undefined
  /** The rows of a span that has no index. */
  rows(span: Span): Iterable<readonly [Key, Row]>
  /** The entries of a span that has one. */
  entries(span: Span): Iterable<Entry>
  first(span: Span): Entry | undefined
  count(span: Span): number
  /** Visits at most `maxCount` rows from all over the table. It reads no more from a store once `isOver` says so. */
  sample(maxCount: number, visit: (key: Key, row: Row | undefined) => void, isOver?: () => boolean): void
  /** A copy that its owner may change with `put`. O(1). */
  draft(): Contents<Row>
  /** Sets or removes a row of a draft. `before` is the row that has the key now. */
  put(key: Key, row: Row | undefined, before: Row | undefined): void
  /** Whether this version can be compared with another version without reading all rows from a store. */
  isNear(other: Contents<Row>): boolean
  /** Visits the rows that differ from a version that is near, in order. */
  visitDifferences(before: Contents<Row>, visit: Tree.Visit<Key, Row>, isOver?: Tree.IsOver): void
}

const loadRows = Tree.loader(compare)

const noIndexes: ReadonlyMap<string, Index> = new Map()

/** A row with its keys in the indexes. */
interface Indexed {
  readonly keys: { readonly [index: string]: Key }
  keyIn(index: string): Key | undefined
}

/** Rows and indexes in the heap, in trees that versions share. */
export class InHeap<Row extends Indexed> implements Contents<Row> {
  private readonly tree: Tree.Tree<Key, Row>
  private indexes: ReadonlyMap<string, Index>
  /** The indexes of the version that this one began as a draft of. */
  private readonly shared: ReadonlyMap<string, Index>

  private constructor(tree: Tree.Tree<Key, Row>, indexes: ReadonlyMap<string, Index>) {
    this.tree = tree
    this.indexes = this.shared = indexes
  }

  static empty<Row extends Indexed>(): InHeap<Row> {
    return new InHeap<Row>(loadRows([], []), noIndexes)
  }

  /** Takes over rows, and their ascending keys. */
  static of<Row extends Indexed>(keys: Array<Key>, rows: Array<Row>): InHeap<Row> {
    const tree = loadRows(keys, rows)
    const entries = new Map<string, Array<Entry>>()
    tree.forEachPair((key, row) => {
      for (const [name, indexKey] of Object.entries(row.keys)) {
        if (entries.get(name)?.push({ indexKey, key }) === undefined) entries.set(name, [{ indexKey, key }])
      }
    })
    return new InHeap(
      tree,
      entries.size === 0 ? noIndexes : new Map(entries.entries().map(([name, own]) => [name, Index.of(own)])),
    )
  }

  get size(): number {
    return this.tree.size
  }

  get indexNames(): ReadonlyArray<string> {
    return [...this.indexes.keys()]
  }

  get(key: Key): Row | undefined {
    return this.tree.get(key)
  }

  peek(key: Key): Row | undefined {
    return this.tree.get(key)
  }

  rows(span: Span): Iterable<readonly [Key, Row]> {
    return span === all ? this.tree.entries() : Tree.within(this.tree, (key) => span.side(key, key), span.reverse)
  }

  entries({ index, reverse, side }: Span): Iterable<Entry> {
    if (index === undefined) throw new Error("only an index has entries")
    return this.index(index).within(side, reverse)
  }

  first({ index, reverse, side }: Span): Entry | undefined {
    if (index !== undefined) return this.indexes.get(index)?.firstWithin(side, reverse)
    const key = Tree.firstKey(this.tree, (key) => side(key, key), reverse)
    return key === undefined ? undefined : { indexKey: key, key }
  }

  count({ index, side }: Span): number {
    return index === undefined ? Tree.count(this.tree, (key) => side(key, key)) : this.index(index).count(side)
  }

  sample(maxCount: number, visit: (key: Key, row: Row | undefined) => void): void {
    Tree.sample(this.tree, maxCount, visit)
  }

  draft(): InHeap<Row> {
    return new InHeap(this.tree.clone(), this.indexes)
  }

  put(key: Key, row: Row | undefined, before: Row | undefined): void {
    if (row === before) return
    if (row === undefined) this.tree.delete(key)
    else this.tree.set(key, row)
    if (row?.keys === before?.keys) return
    for (const name in row?.keys) this.move(name, key, before?.keyIn(name), row.keyIn(name))
    for (const name in before?.keys) {
      if (row?.keyIn(name) === undefined) this.move(name, key, before.keyIn(name), undefined)
    }
  }

  isNear(other: Contents<Row>): other is InHeap<Row> {
    return other instanceof InHeap
  }

  visitDifferences(before: Contents<Row>, visit: Tree.Visit<Key, Row>, isOver?: Tree.IsOver): void {
    if (!this.isNear(before)) throw new Error("the other version is not in the heap")
    Tree.visitDifferences(this.tree, before.tree, compare, visit, isOver)
  }

  private index(name: string): Index {
    return this.indexes.get(name) ?? Index.empty
  }

  private move(name: string, key: Key, from: Key | undefined, to: Key | undefined): void {
    if (isSame(from, to)) return
    let index = this.index(name)
    if (index === Index.empty || index === this.shared.get(name)) {
      index = index.draft()
      this.indexes = new Map(this.indexes).set(name, index)
    }
    index.move(key, from, to)
    if (to === undefined && index.isEmpty) {
      this.indexes = new Map(this.indexes.entries().filter(([other]) => other !== name))
    }
  }
}
