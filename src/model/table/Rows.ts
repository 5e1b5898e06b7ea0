/**
 * The contents of a table, apart from any Schema. Each row carries its index keys and its weight, so a node can change rows
 * and keep the indexes in order without any code of the table's author.
 *
 * @module
 */
import { type Contents, InHeap } from "./Contents.ts"
import { all, compare, type Key } from "./Key.ts"
import type { IsOver, Visit } from "./tree.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The latest changes that have led to a version of a table. Where they reach back to an earlier version, nobody needs to
// compare the trees, which costs about as much as making the changes did.

/** A chain breaks after so many edits without a mark. */
const maxLinked = 4096

/** How many edits all versions of a table have made since one was marked. */
interface Unmarked {
  count: number
}

/** The change of one row. If it were a literal, V8 might see many survive a batch, and make all later ones in its old space. */
class Edit<Row> {
  readonly key: Key
  readonly row: Row | undefined
  readonly before: Row | undefined
  /** Stand for the versions before and after it, without keeping those alive. */
  readonly from: object | undefined
  readonly to: object = {}
  /** The edit before this one. It keeps old rows alive, so a table keeps it only on request. */
  previous: Edit<Row> | undefined

  constructor(
    last: Edit<Row> | undefined,
    unmarked: Unmarked | undefined,
    key: Key,
    row: Row | undefined,
    before: Row | undefined,
  ) {
    this.key = key
    this.row = row
    this.before = before
    this.from = last?.to
    this.previous = unmarked !== undefined && ++unmarked.count % maxLinked > 0 ? last : undefined
  }
}

/** Visits the rows that have changed since an earlier edit, in order. Visits none and returns false if the chain is too short. */
const visitSince = <Row>(latest: Edit<Row>, { to }: Edit<Row>, visit: Visit<Key, Row>): boolean => {
  if (latest.to === to) return true
  if (latest.from === to) {
    visit(latest.key, latest.row, latest.before)
    return true
  }
  const edits = [latest]
  for (let edit = latest; edit.from !== to; edits.push(edit = edit.previous)) {
    if (edit.previous === undefined) return false
  }
  // The sort is stable, so the last edit of each row stays ahead of its others.
  edits.sort((a, b) => compare(a.key, b.key))
  let last: Edit<Row> | undefined
  edits.forEach((edit, at) => {
    const { row } = last ??= edit
    const next = edits[at + 1]
    if (next !== undefined && compare(next.key, edit.key) === 0) return
    last = undefined
    if (row !== edit.before) visit(edit.key, row, edit.before)
  })
  return true
}

/**
 * Walks two sorted sequences side by side. Yields the lower of the two next items, and which of the sequences have it.
 * It reads no further than it must.
 */
export function* merged<A extends object, B extends object>(
  left: Iterable<A>,
  right: Iterable<B>,
  order: (a: NoInfer<A>, b: NoInfer<B>) => number,
): Generator<readonly [item: A | B, left: A | undefined, right: B | undefined]> {
  const [lefts, rights]: readonly [Iterator<A, undefined>, Iterator<B, undefined>] = [
    left[Symbol.iterator](),
    right[Symbol.iterator](),
  ]
  for (let a = lefts.next().value, b = rights.next().value;;) {
    const side = a === undefined ? 1 : b === undefined ? -1 : order(a, b)
    const item = side > 0 ? b : a
    if (item === undefined) return
    yield [item, side <= 0 ? a : undefined, side >= 0 ? b : undefined]
    if (side <= 0) a = lefts.next().value
    if (side >= 0) b = rights.next().value
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The rows themselves.

/** A value as replicas hold it: JSON, in which the collections that grow are `Rows`. */
export type Stored = null | boolean | number | string | Rows | ReadonlyArray<Stored> | StoredFields

export type StoredFields = { readonly [name: string]: Stored }

/** The keys of a row, by the names of the indexes that have it. */
export type IndexKeys = { readonly [index: string]: Key }

/** The keys of a row that no index has. */
export const noKeys: IndexKeys = Object.freeze({})

/** Why an old version of a table cannot be read. */
export const keptTooLong = "a table was kept beyond its call; use the one in the state"

/** A row. One from a handler gets its `data` when it is stored, and one from the log gets its `value` when it is read. */
export class Row {
  data: Stored | undefined
  value: unknown
  /** The definition of the table that `value` is for. */
  decodedFor: object | undefined
  /** The digest of its data, once somebody has taken it. */
  digest: number | undefined
  /** The length of its text, once it has been in a store. */
  length = 0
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

  /** Throws if the row is not stored yet, or was replaced in a store without being read. */
  get stored(): Stored {
    if (this.data === undefined) throw new Error(this.length === 0 ? "a row is not stored yet" : keptTooLong)
    return this.data
  }

  /** `undefined` if the index leaves the row out. */
  keyIn(index: string): Key | undefined {
    return Object.hasOwn(this.keys, index) ? this.keys[index] : undefined
  }
}

export type Header = {
  /** The type of collection, such as "Table" or "HashMap". */
  readonly kind: string
  /** The indexes that are complete, each with the fingerprint of the function that gave its keys. */
  readonly built: { readonly [index: string]: number }
  /** The migrations of rows that have begun, in order. */
  readonly migrations: ReadonlyArray<string>
}

/** The rows whose values a handler may be changing in place. A store must not read them a second time. */
export const lentRows: WeakSet<Row> = new WeakSet()

export type Sums = Pick<Rows, "weight" | "outdated" | "digest">

/** Rows by key, and their indexes. Only a draft changes, and only until its maker passes it on. */
export class Rows {
  readonly header: Header
  contents: Contents<Row>
  weight = 0
  /** How many rows have yet to pass a migration. */
  outdated = 0
  /** Whether every row has its `data`. */
  isStored = true
  /** The digest of all rows, once somebody has taken it. */
  digest: number | undefined
  private edit: Edit<Row> | undefined
  private unmarked: Unmarked | undefined

  private constructor(header: Header, contents: Contents<Row>) {
    this.header = header
    this.contents = contents
  }

  /** Takes over rows that need no migration, and their ascending keys. */
  static of(header: Header, keys: Array<Key> = [], given: Array<Row> = []): Rows {
    const rows = new Rows(header, InHeap.of(keys, given))
    for (const [, row] of rows.entries()) rows.count(row, 1)
    return rows
  }

  /** Stored rows whose sums are known. */
  static over(header: Header, contents: Contents<Row>, { digest, outdated, weight }: Sums): Rows {
    return Object.assign(new Rows(header, contents), { digest, outdated, weight })
  }

  get size(): number {
    return this.contents.size
  }

  get(key: Key): Row | undefined {
    return this.contents.get(key)
  }

  /** All rows, in order. */
  entries(): Iterable<readonly [Key, Row]> {
    return this.contents.rows(all)
  }

  /** Another version, unless comparing with it would read all rows from a store. */
  ifNear(other: Rows | undefined): Rows | undefined {
    return other !== undefined && this.contents.isNear(other.contents) ? other : undefined
  }

  /** Reads all rows into the heap, so that this version no longer depends on a store. */
  load(): this {
    if (this.contents instanceof InHeap) return this
    const pairs = Array.from(this.entries())
    this.contents = InHeap.of(pairs.map(([key]) => key), pairs.map(([, row]) => row))
    return this
  }

  /** A copy for `put`. A new header may add migrations, but not remove any. O(1). */
  draft(header: Header = this.header): Rows {
    const draft = new Rows(header, this.contents.draft())
    draft.weight = this.weight
    draft.outdated = header.migrations.length > this.header.migrations.length ? this.size : this.outdated
    draft.isStored = this.isStored
    draft.edit = this.edit
    draft.unmarked = this.unmarked
    return draft
  }

  /** Sets or removes a row of a draft. `before` is the row that has the key now. */
  put(key: Key, row: Row | undefined, before: Row | undefined): void {
    if (row === before) return
    this.contents.put(key, row, before)
    this.edit = new Edit(this.edit, this.unmarked, key, row, before)
    if (before !== undefined) this.count(before, -1)
    if (row !== undefined) this.count(row, 1)
  }

  /** Visits each row that differs from another version, or all rows if there is none. It skips the nodes that both share. */
  visitDifferences(before: Rows | undefined, visit: Visit<Key, Row>, isOver?: IsOver): void {
    const { contents, edit } = this
    if (before === undefined) { for (const [key, row] of this.entries()) visit(key, row, undefined) }
    else if (edit !== undefined && before.edit !== undefined && visitSince(edit, before.edit, visit)) return
    else if (contents.isNear(before.contents)) contents.visitDifferences(before.contents, visit, isOver)
    else {
      for (const [[key], now, old] of merged(this.entries(), before.entries(), ([a], [b]) => compare(a, b))) {
        if (now?.[1] !== old?.[1]) visit(key, now?.[1], old?.[1])
      }
    }
  }

  /** Makes later versions quick to compare with this one. They keep the rows that they replace until one of them is marked. */
  mark(): void {
    this.unmarked ??= { count: 0 }
    this.unmarked.count = 0
    if (this.edit !== undefined) this.edit.previous = undefined
  }

  private count({ data, version, weight }: Row, sign: 1 | -1): void {
    this.weight += sign * weight
    if (version < this.header.migrations.length) this.outdated += sign
    if (data === undefined && sign > 0) this.isStored = false
  }
}
