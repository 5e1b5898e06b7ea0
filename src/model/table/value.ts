/**
 * The class behind Table: `Rows`, as one Schema sees them. Every read of rows goes through `get` or `within`, and every
 * change through `changed`.
 *
 * @module
 */
import { Equal, Formatter, Hash, Inspectable, Iterable, Pipeable, Result } from "effect"
import { duplicatesIn, type Entry } from "./Contents.ts"
import { collision, type Definition, DuplicateKey, type IndexDefinition, unplacedIn, weights } from "./Definition.ts"
import { type AnyRange, compare, type Cursor, isSame, isTuple, type Key, type Span, spanAt, spanOf } from "./Key.ts"
import { keptTooLong, type Row, Rows } from "./Rows.ts"

/** A range that is being read. */
export interface Scan {
  readonly range: AnyRange
  /** The last position that was read, unless the reader has come to the end of the range. */
  last: Cursor | undefined
}

/** Hears what a handler reads of a table and of its later versions, for its locks or for a live query. */
export interface Observer {
  readonly read: (key: Key) => void
  readonly scanned: (scan: Scan) => void
  /** Whether it also hears of reads that take no lock. */
  readonly hearsUnlocked?: boolean
}

/** Passes rows on, and tells the observer how far they have been read. */
function* scanning<Placed extends readonly [position: Cursor, row: unknown]>(
  observer: Observer,
  range: AnyRange,
  rows: Iterable<Placed>,
): Generator<Placed> {
  const scan: Scan = { range: { ...range }, last: undefined }
  observer.scanned(scan)
  for (const placed of rows) {
    scan.last = placed[0]
    yield placed
  }
  scan.last = undefined
}

/** Receives a row that differs between two versions of a table. It is `undefined` in the one that lacks it. */
export type Visit = (key: Key, now: unknown, before: unknown) => void

/** A row, and its position in a range. */
export type Placed = readonly [position: Cursor, row: unknown]

/** The position of a row, and a function that reads it. Call that before the iteration goes on. */
export type Unread = readonly [position: Cursor, read: () => unknown]

/** Serves a table whose rows come from a replica's store, where another program may have written them. */
export interface Source {
  /** The value of a row. Throws if the Schema refuses it. */
  readonly read: (key: Key, row: Row) => unknown
  /** Whether handlers may change its values in place. Then `read` needs the row that the contents have at that moment. */
  readonly lends: boolean
  /** Somebody needs an index that is not complete. It throws, unless the rows that the index has so far will do. */
  readonly lacks: (index: string) => void
  /** The indexes that lacked the key of some row when the table was loaded. Handlers add no such rows. */
  readonly withUnplaced: ReadonlyArray<string>
  /** Throws, because somebody needs an index that lacks the key of this row. */
  readonly misses: (index: string, key: Key, row: Row) => never
}

/** How many rows `toString` shows. */
const shownRows = 3

const refuse = (index: IndexDefinition, key: Key): never => {
  index.refusal = new DuplicateKey({ index: index.name, key })
  throw index.refusal
}

const isAscending = (keys: ReadonlyArray<Key>): boolean =>
  keys.every((key, at) => {
    const next = keys[at + 1]
    return next === undefined || compare(key, next) < 0
  })

/** Sorts rows by their keys. `onDuplicate` is called when a row replaces an earlier one. */
const sorted = (
  { keyOf }: Definition,
  rows: Array<unknown>,
  onDuplicate: (key: Key) => void,
): readonly [keys: Array<Key>, rows: Array<unknown>] => {
  const keys = rows.map(keyOf)
  if (isAscending(keys)) return [keys, rows]
  const pairs = keys.map((key, at) => ({ key, row: rows[at] })).sort((a, b) => compare(a.key, b.key))
  const latest = pairs.filter(({ key }, at) => {
    const next = pairs[at + 1]
    const isDuplicate = next !== undefined && compare(key, next.key) === 0
    if (isDuplicate) onDuplicate(key)
    return !isDuplicate
  })
  return [latest.map(({ key }) => key), latest.map(({ row }) => row)]
}

/** The only implementation of Table. Its fields are private, so that a deep comparison of properties does not see them. */
export class TableValue extends Pipeable.Class implements Iterable<unknown>, Equal.Equal, Inspectable.Inspectable {
  readonly #definition: Definition
  readonly #rows: Rows
  readonly #source: Source | undefined
  /** Only a table that a live query gets has one, or any handler while there are locks. */
  readonly #observer: Observer | undefined
  #wasChangedInPlace = false
  #duplicateKey: Key | undefined
  /** The last look-up. A change needs the old row, which its handler has usually just read. */
  #foundKey: Key | undefined
  #found: Row | undefined

  constructor(definition: Definition, rows: Rows, source?: Source, observer?: Observer) {
    super()
    this.#definition = definition
    this.#rows = rows
    this.#source = source
    this.#observer = observer
  }

  /**
   * Makes a table. If the rows are in the order of their keys, only the indexes need sorting. Throws a `DuplicateKey`
   * if the rows break a unique index, or if two share a key and `duplicates` is "refused".
   */
  static of(definition: Definition, given: Iterable<unknown>, duplicates: "replaced" | "refused"): TableValue {
    const { header, indexes } = definition
    let duplicateKey: Key | undefined
    const [keys, values] = sorted(definition, Array.from(given), (key) => {
      if (duplicates === "refused") throw new DuplicateKey({ index: null, key })
      duplicateKey ??= key
    })
    const rows = Rows.of(header, keys, values.map((value) => definition.rowOf(value, header)))
    for (const index of indexes) {
      if (!index.isUnique) continue
      for (const [{ indexKey }] of duplicatesIn(rows.contents.entries(spanOf({ index: index.name })))) {
        refuse(index, indexKey)
      }
    }
    const table = new TableValue(definition, rows)
    table.#duplicateKey = duplicateKey
    return table
  }

  get definition(): Definition {
    return this.#definition
  }

  get rows(): Rows {
    return this.#rows
  }

  get size(): number {
    return this.#rows.size
  }

  get weight(): number {
    this.require(weights)
    return this.#rows.weight
  }

  /** Whether a row was given other index keys or another weight in place, before it was replaced. */
  get wasChangedInPlace(): boolean {
    return this.#wasChangedInPlace
  }

  /** A key that two of the rows shared from which `of` has made this table. */
  get duplicateKey(): Key | undefined {
    return this.#duplicateKey
  }

  get observer(): Observer | undefined {
    return this.#observer
  }

  /** This table with another observer, or with none. */
  observedBy(observer: Observer | undefined): TableValue {
    if (observer === this.#observer) return this
    return new TableValue(this.#definition, this.#rows, this.#source, observer)
  }

  /** This table for a reader who does not wait for an index that is being built. Every row that was written since is in it. */
  asIndexedSoFar(): TableValue {
    const source = this.#source && { ...this.#source, lacks: () => {} }
    return new TableValue(this.#definition, this.#rows, source, this.#observer)
  }

  /** Tells the observer that a result depends on all rows of a range. Returns this table. */
  consulted(range: AnyRange = {}): TableValue {
    this.#observer?.scanned({ range: { ...range }, last: undefined })
    return this
  }

  /** Whether an index is complete. After a deploy, it may be rebuilt. */
  isBuilt(name: string): boolean {
    return Object.hasOwn(this.#rows.header.built, name)
  }

  /** Throws if an index is not complete, or if it lacks a row that could belong among the keys with this prefix. */
  require(index: string, prefix?: Key): void {
    this.#requireBuilt(index)
    if (this.#source?.withUnplaced.includes(index) !== true) return
    const key = this.#firstUnplaced(index, this.#ownerIn(prefix))
    const row = key === undefined ? undefined : this.#rows.get(key)
    if (key !== undefined && row !== undefined) this.#source.misses(index, key, row)
  }

  /** The position of the first row in a span, of those whose keys are known. The observer does not hear of it. */
  firstIn(span: Span): Entry | undefined {
    if (span.index !== undefined) this.#requireBuilt(this.#definition.index(span.index).name)
    return this.#rows.contents.first(span)
  }

  /**
   * The key of the row that has a key in a unique index, which the replacement of `before` wants. If the key of `before` is unknown,
   * that of other rows may be too, or two such rows could never be repaired.
   */
  holderOf(index: string, indexKey: Key, before: Row | undefined, rows: Rows = this.#rows): Key | undefined {
    if (this.#source?.withUnplaced.includes(index) && before?.keyIn(unplacedIn(index))) this.#requireBuilt(index)
    else this.require(index, indexKey)
    this.consulted({ index, equals: indexKey })
    return rows.contents.first(spanAt(index, indexKey))?.key
  }

  /** Whether a row has this key. It need not match the Schema. */
  has(key: Key): boolean {
    return this.#find(key) !== undefined
  }

  /** The key of a row in an index, if it has one. */
  keyIn(index: string, key: Key): Key | undefined {
    return this.#find(key)?.keyIn(index)
  }

  /** The row with a key, or `undefined`. */
  get(key: Key): unknown {
    return this.read(key, this.#find(key))
  }

  /** The first row with a key in an index. Throws if the index is unique, and has several: rows may be older than it. */
  getBy(name: string, indexKey: Key): unknown {
    if (this.#source !== undefined && this.#definition.index(name).isUnique) {
      const [one, other] = this.#rows.contents.entries(this.#checked(spanAt(name, indexKey)))
      if (other !== undefined) {
        throw new Error(`${collision(name, indexKey, [one?.key, other.key])}; change or remove one of them`)
      }
    }
    return this.first({ index: name, equals: indexKey })
  }

  /** The value of one of its rows. The observer does not hear of it. */
  read(key: Key, row: Row | undefined): unknown {
    if (row === undefined || row.decodedFor === this.#definition) return row?.value
    if (this.#source === undefined) throw new Error(keptTooLong)
    return this.#source.read(key, row)
  }

  /** The keys of a range. Its rows need not match the Schema. */
  keysWithin(range: AnyRange): Iterable<Key> {
    return Iterable.map(this.scan(range), ([[, key]]) => key)
  }

  /** The rows of a range with their positions. Each is read when the iteration reaches it. */
  within(range: AnyRange): Iterable<Placed> {
    return Iterable.map(this.scan(range), ([position, row]) => [position, this.read(position[1], row)])
  }

  /** Like `within`, for a reader who may need only the position of a row. */
  unread(range: AnyRange): Iterable<Unread> {
    return Iterable.map(this.scan(range), ([position, row]) => [position, () => this.read(position[1], row)])
  }

  /** The rows of a range as they are stored, with their positions. */
  scan(range: AnyRange): Iterable<readonly [Cursor, Row | undefined]> {
    const span = this.#checked(spanOf(range))
    const rows = () => span.index === undefined ? this.#byKey(span) : this.#byIndex(span)
    const observer = this.#observer
    return { [Symbol.iterator]: observer === undefined ? rows : () => scanning(observer, range, rows()) }
  }

  /** The first row of a range, if it has any. */
  first(range: AnyRange): unknown {
    if (this.#observer !== undefined) return Iterator.from(this.within(range)).next().value?.[1]
    const key = this.#rows.contents.first(this.#checked(spanOf(range)))?.key
    return key === undefined ? undefined : this.get(key)
  }

  count(range: AnyRange): number {
    const count = this.#rows.contents.count(this.#checked(spanOf(range)))
    this.consulted(range)
    return count
  }

  /** Sets the row of a key, or removes it if `now` is `undefined`. Throws a `DuplicateKey` if that breaks a unique index. */
  changed(key: Key, now: unknown): TableValue {
    const before = this.#find(key)
    if (before === undefined ? now === undefined : now !== undefined && now === before.value) return this
    const rows = this.#rows.draft()
    const row = now === undefined ? undefined : this.#definition.rowOf(now, rows.header)
    if (row !== undefined) this.#checkUnique(key, row, before, rows)
    rows.put(key, row, before)
    const next = new TableValue(this.#definition, rows, this.#source, this.#observer)
    // The next look-up often checks that this row is gone.
    if (row === undefined) next.#foundKey = this.#foundKey
    next.#wasChangedInPlace = this.#wasChangedInPlace ||
      (before !== undefined && before.data === undefined && !Object.isFrozen(before.value) &&
        this.#definition.mismatchesOf(before, before.value).length > 0)
    return next
  }

  /** Sets and removes rows that are known to respect the unique indexes, once all of them are in place. */
  withAll(changes: Iterable<readonly [Key, unknown]>): TableValue {
    const rows = this.#rows.draft()
    for (const [key, value] of changes) {
      rows.put(key, value === undefined ? undefined : this.#definition.rowOf(value, rows.header), rows.get(key))
    }
    return this.withRows(rows)
  }

  /** The table of a draft of its rows. */
  withRows(rows: Rows): TableValue {
    return new TableValue(this.#definition, rows, this.#source, this.#observer)
  }

  /** Adds rows faster than one by one. Throws a `DuplicateKey` if a key is taken, or if they break a unique index. */
  withNew(values: ReadonlyArray<unknown>): TableValue {
    const rows = this.#rows.draft()
    for (const value of values) {
      const key = this.#definition.keyOf(value)
      const row = this.#definition.rowOf(value, rows.header)
      const size = rows.size
      this.#checkUnique(key, row, undefined, rows)
      rows.put(key, row, undefined)
      if (rows.size === size) throw new DuplicateKey({ index: null, key })
    }
    return new TableValue(this.#definition, rows, this.#source)
  }

  /** Visits each row that differs from another version, or all rows if there is none. It skips the nodes that both share. */
  visitDifferences(before: TableValue | undefined, visit: Visit): void {
    this.#rows.visitDifferences(before?.rows, (key, row, old) => {
      const now = this.read(key, row)
      const last = before?.read(key, old)
      if (now !== last) visit(key, now, last)
    })
  }

  [Symbol.iterator](): Iterator<unknown> {
    const pairs = this.consulted().#rows.entries()
    return Iterator.from(pairs).map((pair) => this.read(pair[0], pair[1]))
  }

  [Equal.symbol](that: unknown): boolean {
    if (!(that instanceof TableValue) || that.consulted().size !== this.consulted().size) return false
    const others = that[Symbol.iterator]()
    for (const row of this) if (!Equal.equals(row, others.next().value)) return false
    return true
  }

  [Hash.symbol](): number {
    return Hash.combine(Hash.string("Table"), Hash.array(this))
  }

  toJSON(): unknown {
    return { _id: "Table", rows: Inspectable.toJson(Array.from(this)) }
  }

  /** Shows the first rows: `Table(["a", "b", "c", … 7 more])`. */
  override toString(): string {
    const shown = Array.from(Iterable.take(this, shownRows), (row) => Formatter.format(row))
    return `Table([${[...shown, ...this.size > shownRows ? [`… ${this.size - shownRows} more`] : []].join(", ")}])`
  }

  [Inspectable.NodeInspectSymbol](): unknown {
    return this.toJSON()
  }

  #find(key: Key): Row | undefined {
    this.#observer?.read(key)
    if (this.#source?.lends === true) return this.#rows.get(key)
    if (isTuple(key) && isTuple(this.#foundKey) ? !isSame(key, this.#foundKey) : key !== this.#foundKey) {
      // A time limit may stop this at any point, and the table outlives that. So the old key must go first.
      this.#foundKey = undefined
      this.#found = this.#rows.get(key)
      // Its caller may change a tuple afterwards.
      this.#foundKey = isTuple(key) ? [...key] : key
    }
    return this.#found
  }

  /** Throws if the span names an index that the table lacks, or that is not complete. */
  #checked(span: Span): Span {
    const { index, range } = span
    if (index !== undefined) this.require(this.#definition.index(index).name, range.equals ?? range.prefix)
    return span
  }

  #ownerIn(key: Key | undefined): Key | undefined {
    const { ownerLength } = this.#definition
    if (ownerLength === 0 || !isTuple(key) || key.length < ownerLength) return undefined
    return [key[0], ...key.slice(1, ownerLength)]
  }

  /** The key of the first row that an index lacks: of this owner, or of any. */
  #firstUnplaced(index: string, owner: Key | undefined): Key | undefined {
    const after = owner === undefined ? undefined : [true, owner] as const
    const key = this.#rows.contents.first(spanOf({ index: unplacedIn(index), after }))?.key
    return owner === undefined || isSame(this.#ownerIn(key), owner) ? key : undefined
  }

  #requireBuilt(index: string): void {
    if (this.#source !== undefined && !this.isBuilt(index)) this.#source.lacks(index)
  }

  /** Looks up each key that a row newly has in a unique index. */
  #checkUnique(key: Key, row: Row, before: Row | undefined, rows: Rows): void {
    let taken: readonly [IndexDefinition, Key] | undefined
    for (const index of this.#definition.indexes) {
      const { isUnique, name } = index
      const to = isUnique ? row.keyIn(name) : undefined
      if (to === undefined) continue
      if (isSame(to, before && (this.isBuilt(name) ? before.keyIn(name) : this.#derive(index, key, before)))) continue
      if (this.holderOf(name, to, before, rows) !== undefined) taken ??= [index, to]
    }
    if (taken !== undefined) refuse(...taken)
  }

  /** The key that a row will have in an index that is being built. One that cannot be read must not block its own repair. */
  #derive({ keyOf }: IndexDefinition, key: Key, row: Row): Key | undefined {
    return Result.getOrUndefined(Result.try(() => keyOf(this.read(key, row))))
  }

  *#byKey(span: Span): Generator<readonly [Cursor, Row | undefined]> {
    for (const [key, row] of this.#rows.contents.rows(span)) yield [[key, key], row]
  }

  *#byIndex(span: Span): Generator<readonly [Cursor, Row | undefined]> {
    for (const { indexKey, key } of this.#rows.contents.entries(span)) yield [[indexKey, key], this.#rows.get(key)]
  }
}
