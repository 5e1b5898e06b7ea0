/**
 * Rows and indexes in trees that versions share.
 *
 * @module
 */
import type { Contents } from "./Contents.ts"
import { type Entry, Index } from "./Index.ts"
import { compare, isSame, type Key } from "./Key.ts"
import { all, type Span } from "./Range.ts"
import * as Tree from "./tree.ts"

const load = Tree.loader(compare)

const noIndexes: ReadonlyMap<string, Index> = new Map()

/** A row with its keys in the indexes. */
interface Indexed {
  readonly keys: { readonly [index: string]: Key }
  keyIn(index: string): Key | undefined
}

/** The contents of a table in the heap. */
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
    return new InHeap<Row>(load([], []), noIndexes)
  }

  /** Takes over rows, and their ascending keys. */
  static of<Row extends Indexed>(keys: Array<Key>, rows: Array<Row>): InHeap<Row> {
    const [tree, entries] = [load(keys, rows), new Map<string, Array<Entry>>()]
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
    if (index !== undefined) return this.index(index).firstWithin(side, reverse)
    const key = Tree.firstKey(this.tree, (key) => side(key, key), reverse)
    return key === undefined ? undefined : { indexKey: key, key }
  }

  count({ index, side }: Span): number {
    return index === undefined ? Tree.count(this.tree, (key) => side(key, key)) : this.index(index).count(side)
  }

  sample(most: number, visit: (key: Key, row: Row | undefined) => void): void {
    Tree.sample(this.tree, most, visit)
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

  visitDifferences(before: Contents<Row>, visit: Tree.Visit<Key, Row>): void {
    if (!this.isNear(before)) throw new Error("the other version is not in the heap")
    Tree.visitDifferences(this.tree, before.tree, compare, visit)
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
