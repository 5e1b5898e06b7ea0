/**
 * The contents of a table, apart from any Schema. Each row carries its index keys and its weight, so a node can change rows
 * and keep the indexes in order without any code of the table's author.
 *
 * @module
 */
import { Edit, visitSince } from "./Edit.ts"
import { type Entry, Index } from "./Index.ts"
import { compare, isSame, type Key } from "./Key.ts"
import * as Tree from "./tree.ts"

/** A value as replicas hold it: JSON, in which the collections that grow are `Rows`. */
export type Stored = null | boolean | number | string | Rows | ReadonlyArray<Stored> | StoredFields

/** A stored object. */
export type StoredFields = { readonly [name: string]: Stored }

/** The keys of a row, by the names of the indexes that have it. */
export type IndexKeys = { readonly [index: string]: Key }

/** The keys of a row that no index has. */
export const noKeys: IndexKeys = Object.freeze({})

/** A row. One from a handler gets its `data` when it is stored, and one from the log gets its `value` when it is read. */
export class Row {
  data: Stored | undefined
  value: unknown
  /** The definition of the table that `value` is for. */
  decodedFor: object | undefined
  /** The digest of its data, once somebody has taken it. */
  digest: number | undefined
  readonly keys: IndexKeys
  readonly weight: number
  /** How many of its table's migrations it has passed. */
  readonly version: number

  constructor(data: Stored | undefined, keys: IndexKeys, weight: number, version: number) {
    this.data = data
    this.keys = keys
    this.weight = weight
    this.version = version
  }

  /** Throws if the row is not stored yet. */
  get stored(): Stored {
    if (this.data === undefined) throw new Error("a row is not stored yet")
    return this.data
  }

  /** `undefined` if the index leaves the row out. */
  keyIn(index: string): Key | undefined {
    return Object.hasOwn(this.keys, index) ? this.keys[index] : undefined
  }
}

/** What holds for all rows. */
export type Header = {
  /** The type of collection, such as "Table" or "HashMap". */
  readonly kind: string
  /** The indexes that are complete, each with the fingerprint of the function that gave its keys. */
  readonly built: { readonly [index: string]: number }
  /** The migrations of rows that have begun, in order. */
  readonly migrations: ReadonlyArray<string>
}

const load = Tree.loader(compare)
const noIndexes: ReadonlyMap<string, Index> = new Map()

/** Rows by key, and their indexes. Only a draft changes, and only until its maker passes it on. */
export class Rows {
  readonly header: Header
  readonly tree: Tree.Tree<Key, Row>
  /** Those that have any row. */
  indexes: ReadonlyMap<string, Index> = noIndexes
  weight = 0
  /** How many rows have yet to pass a migration. */
  outdated = 0
  /** Whether every row has its `data`. */
  isStored = true
  /** The digest of all rows, once somebody has taken it. */
  digest: number | undefined
  /** The indexes of the version that this one began as a draft of. */
  private shared: ReadonlyMap<string, Index> = noIndexes
  private edit: Edit<Row> | undefined
  private linksEdits = false

  private constructor(header: Header, tree: Tree.Tree<Key, Row>) {
    this.header = header
    this.tree = tree
  }

  /** Takes over rows that need no migration, and their ascending keys. */
  static of(header: Header, keys: Array<Key> = [], all: Array<Row> = []): Rows {
    const rows = new Rows(header, load(keys, all))
    const entries = new Map<string, Array<Entry>>()
    rows.tree.forEachPair((key, row) => {
      rows.count(row, 1)
      for (const [name, indexKey] of Object.entries(row.keys)) {
        if (entries.get(name)?.push({ indexKey, key }) === undefined) entries.set(name, [{ indexKey, key }])
      }
    })
    if (entries.size > 0) rows.indexes = new Map(entries.entries().map(([name, own]) => [name, Index.of(own)]))
    return rows
  }

  get size(): number {
    return this.tree.size
  }

  get(key: Key): Row | undefined {
    return this.tree.get(key)
  }

  index(name: string): Index {
    return this.indexes.get(name) ?? Index.empty
  }

  /** A copy for `put`. A new header may add migrations, but not remove any. O(1). */
  draft(header: Header = this.header): Rows {
    const draft = new Rows(header, this.tree.clone())
    draft.indexes = draft.shared = this.indexes
    draft.weight = this.weight
    draft.outdated = header.migrations.length > this.header.migrations.length ? this.size : this.outdated
    draft.isStored = this.isStored
    draft.edit = this.edit
    draft.linksEdits = this.linksEdits
    return draft
  }

  /** Sets or removes a row of a draft. `before` is the row that has the key now. */
  put(key: Key, row: Row | undefined, before: Row | undefined): void {
    if (row === before) return
    if (row === undefined) this.tree.delete(key)
    else this.tree.set(key, row)
    this.edit = new Edit(this.edit, this.linksEdits, key, row, before)
    if (before !== undefined) this.count(before, -1)
    if (row !== undefined) this.count(row, 1)
    if (row?.keys === before?.keys) return
    for (const name in row?.keys) this.move(name, key, before?.keyIn(name), row.keyIn(name))
    for (const name in before?.keys) {
      if (row?.keyIn(name) === undefined) this.move(name, key, before.keyIn(name), undefined)
    }
  }

  /** Visits each row that differs from another version, or all rows if there is none. It skips the nodes that both share. */
  visitDifferences(before: Rows | undefined, visit: Tree.Visit<Key, Row>): void {
    const { edit } = this
    if (before === undefined) this.tree.forEachPair((key, row) => void visit(key, row, undefined))
    else if (edit === undefined || before.edit === undefined || !visitSince(edit, before.edit, visit)) {
      Tree.visitDifferences(this.tree, before.tree, compare, visit)
    }
  }

  /** Makes later versions quick to compare with this one. They keep the rows that they replace until one of them is marked. */
  mark(): void {
    this.linksEdits = true
    if (this.edit !== undefined) this.edit.previous = undefined
  }

  private count({ data, version, weight }: Row, sign: 1 | -1): void {
    this.weight += sign * weight
    if (version < this.header.migrations.length) this.outdated += sign
    if (data === undefined) this.isStored = false
  }

  private move(name: string, key: Key, from: Key | undefined, to: Key | undefined): void {
    if (isSame(from, to)) return
    let index = this.index(name)
    if (index === Index.empty || index === this.shared.get(name)) {
      index = index.draft()
      this.indexes = new Map(this.indexes).set(name, index)
    }
    index.move(key, from, to)
    if (to === undefined && index.first === undefined) {
      this.indexes = new Map(this.indexes.entries().filter(([other]) => other !== name))
    }
  }
}
