/**
 * A secondary index: the keys of a table's rows, in another order.
 *
 * @module
 */
import { DuplicateKey } from "./DuplicateKey.ts"
import { compare, type Key } from "./Key.ts"
import type { Side } from "./Range.ts"
import * as Tree from "./tree.ts"

/** What an index is made from. */
export interface IndexDefinition {
  readonly name: string
  readonly isUnique: boolean
  /** The key of a row in the index, or `undefined` if the index leaves it out. */
  readonly keyOf: (row: unknown) => Key | undefined
  /** Its latest refusal, in any table of this process. A replica looks at it before and after a handler. */
  refusal: DuplicateKey | undefined
}

const refuse = (definition: IndexDefinition, key: Key): never => {
  definition.refusal = new DuplicateKey({ index: definition.name, key })
  throw definition.refusal
}

/** It names its row by the key, so an index stays as it is when other fields of the row change. */
export interface Entry {
  readonly indexKey: Key
  readonly key: Key
}

const order = (a: Entry, b: Entry): number => compare(a.indexKey, b.indexKey) || compare(a.key, b.key)

const load = Tree.loader(order)

/** An immutable index. */
export class Index {
  readonly definition: IndexDefinition
  private readonly tree: Tree.Tree<Entry, undefined>

  private constructor(definition: IndexDefinition, tree: Tree.Tree<Entry, undefined>) {
    this.definition = definition
    this.tree = tree
  }

  /** Indexes rows, given with their keys. Throws a `DuplicateKey` if they break a unique index. */
  static of(definition: IndexDefinition, keys: ReadonlyArray<Key>, rows: ReadonlyArray<unknown>): Index {
    const entries: Array<Entry> = []
    keys.forEach((key, at) => {
      const indexKey = definition.keyOf(rows[at])
      if (indexKey !== undefined) entries.push({ indexKey, key })
    })
    entries.sort(order)
    const twin = definition.isUnique
      ? entries.find(({ indexKey }, at) => isSame(indexKey, entries[at + 1]?.indexKey))
      : undefined
    if (twin !== undefined) refuse(definition, twin.indexKey)
    return new Index(definition, load(entries, entries.map(() => undefined)))
  }

  get size(): number {
    return this.tree.size
  }

  /** The lowest key, if there is any. */
  get lowest(): Key | undefined {
    return this.first?.indexKey
  }

  get first(): Entry | undefined {
    return this.tree.minKey()
  }

  /** The key of a row here, or `undefined` if the row is missing or left out. */
  keyOf(row: unknown): Key | undefined {
    return row === undefined ? undefined : this.definition.keyOf(row)
  }

  /** Whether a row whose key in this index has changed is at its new place. */
  follows(key: Key, now: unknown, before: unknown): boolean {
    const indexKey = this.keyOf(now)
    return indexKey === undefined || isSame(indexKey, this.keyOf(before)) || this.tree.has({ indexKey, key })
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

  /** Follows the change of a row. Either version may be missing. Throws a `DuplicateKey` if it breaks a unique index. */
  changed(key: Key, now: unknown, before: unknown): Index {
    const [from, to] = [this.keyOf(before), this.keyOf(now)]
    if (isSame(from, to)) return this
    if (to !== undefined) this.checkFree(to)
    const tree = this.tree.clone()
    if (from !== undefined) tree.delete({ indexKey: from, key })
    if (to !== undefined) tree.set({ indexKey: to, key }, undefined)
    return new Index(this.definition, tree)
  }

  /** Indexes more rows, given with their keys. Throws a `DuplicateKey` if they break a unique index. */
  withNew(keys: ReadonlyArray<Key>, rows: ReadonlyArray<unknown>): Index {
    const index = new Index(this.definition, this.tree.clone())
    keys.forEach((key, at) => {
      const indexKey = this.keyOf(rows[at])
      if (indexKey === undefined) return
      index.checkFree(indexKey)
      index.tree.set({ indexKey, key }, undefined)
    })
    return index
  }

  private checkFree(key: Key): void {
    if (this.definition.isUnique && !this.within((indexKey) => compare(indexKey, key), false).next().done) {
      refuse(this.definition, key)
    }
  }
}

const isSame = (a: Key | undefined, b: Key | undefined): boolean =>
  a === undefined || b === undefined ? a === b : compare(a, b) === 0
