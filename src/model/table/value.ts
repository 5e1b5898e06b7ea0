/**
 * The class behind Table: a tree of rows, and its indexes. Every read of rows goes through `get` or `within`, and every
 * change through `changed`.
 *
 * @module
 */
import { Equal, Formatter, Hash, Inspectable, Iterable, Pipeable } from "effect"
import type { Definition } from "./Definition.ts"
import { DuplicateKey } from "./DuplicateKey.ts"
import { Index } from "./Index.ts"
import { compare, type Key, textOf } from "./Key.ts"
import { type Observer, scanning } from "./Observer.ts"
import { type AnyRange, type Cursor, type Side, sideOf } from "./Range.ts"
import * as Tree from "./tree.ts"

/** Receives a row that differs between two versions of a table. It is `undefined` in the one that lacks it. */
export type Visit = (key: Key, now: unknown, before: unknown) => void

/** A row, and its position in a range. */
export type Placed = readonly [position: Cursor, row: unknown]

/** The edits that led to a version of a table, newest first, back to one that `visitEdits` has seen. */
type Edits =
  | { readonly count: 0; readonly last?: never }
  | { readonly count: number; readonly last: Edits; readonly key: Key; readonly now: unknown; readonly before: unknown }

/** Edits keep old rows alive. A table forgets them if nobody asks for so long. */
const mostEdits = 1024

/** How many rows `toString` shows. */
const shownRows = 3

const load = Tree.loader(compare)

const isAscending = (keys: ReadonlyArray<Key>): boolean =>
  keys.every((key, at) => {
    const next = keys[at + 1]
    return next === undefined || compare(key, next) < 0
  })

/** Sorts rows by their keys. `onTwin` is called when a row replaces an earlier one. */
const sorted = (
  { keyOf }: Definition,
  rows: Array<unknown>,
  onTwin: (key: Key) => void,
): readonly [keys: Array<Key>, rows: Array<unknown>] => {
  const keys = rows.map(keyOf)
  if (isAscending(keys)) return [keys, rows]
  const pairs = keys.map((key, at) => ({ key, row: rows[at] })).sort((a, b) => compare(a.key, b.key))
  const latest = pairs.filter(({ key }, at) => {
    const next = pairs[at + 1]
    const isTwin = next !== undefined && compare(key, next.key) === 0
    if (isTwin) onTwin(key)
    return !isTwin
  })
  return [latest.map(({ key }) => key), latest.map(({ row }) => row)]
}

/** The only implementation of Table. Its fields are private, so that a deep comparison of properties does not see them. */
export class TableValue extends Pipeable.Class implements Iterable<unknown>, Equal.Equal, Inspectable.Inspectable {
  readonly #definition: Definition
  readonly #rows: Tree.Tree<Key, unknown>
  readonly #indexes: ReadonlyArray<Index>
  readonly #weight: number
  /** Only a table that a handler gets while there are locks has one. */
  readonly #observer: Observer | undefined
  /** Only tables whose digest is taken record their edits, and only from one digest to the next. */
  #edits: Edits | undefined
  /** The last look-up. A change needs the old row, which its handler has usually just read. */
  #foundKey: Key | undefined
  #found: unknown

  private constructor(
    definition: Definition,
    rows: Tree.Tree<Key, unknown>,
    indexes: ReadonlyArray<Index>,
    weight: number,
    edits?: Edits,
    observer?: Observer,
  ) {
    super()
    this.#definition = definition
    this.#rows = rows
    this.#indexes = indexes
    this.#weight = weight
    this.#edits = edits
    this.#observer = observer
  }

  /**
   * Makes a table. If the rows are in the order of their keys, only the indexes need sorting. Throws a `DuplicateKey` if
   * the rows break a unique index, or if two share a key and `twins` is "refused".
   */
  static of(definition: Definition, given: Iterable<unknown>, twins: "replaced" | "refused"): TableValue {
    const [keys, rows] = sorted(definition, Array.from(given), (key) => {
      if (twins === "refused") throw new DuplicateKey({ index: null, key })
    })
    const indexes = definition.indexes.map((index) => Index.of(index, keys, rows))
    const weight = rows.reduce((sum: number, row) => sum + definition.weightOf(row), 0)
    return new TableValue(definition, load(keys, rows), indexes, weight)
  }

  get definition(): Definition {
    return this.#definition
  }

  get indexes(): ReadonlyArray<Index> {
    return this.#indexes
  }

  get size(): number {
    return this.#rows.size
  }

  get weight(): number {
    return this.#weight
  }

  get observer(): Observer | undefined {
    return this.#observer
  }

  /** The same rows with another observer, or with none. */
  observedBy(observer: Observer | undefined): TableValue {
    if (observer === this.#observer) return this
    return new TableValue(this.#definition, this.#rows, this.#indexes, this.#weight, this.#edits, observer)
  }

  /** Tells the observer that a result depends on all rows of a range. Returns this table. */
  consulted(range: AnyRange = {}): TableValue {
    this.#observer?.scanned({ range: { ...range }, last: undefined })
    return this
  }

  /** Throws if there is no index of that name. */
  index(name: string): Index {
    for (const index of this.#indexes) if (index.definition.name === name) return index
    const names = this.#indexes.map(({ definition }) => `"${definition.name}"`).join(", ") || "none"
    throw new TypeError(`the table has no index "${name}"; it has ${names}`)
  }

  /** The row with a key, or `undefined`. */
  get(key: Key): unknown {
    this.#observer?.read(key)
    if (typeof key === "object") return this.#rows.get(key)
    if (key !== this.#foundKey) {
      this.#found = this.#rows.get(key)
      this.#foundKey = key
    }
    return this.#found
  }

  /** The rows of a range with their positions. Each is read when the iteration reaches it. */
  within(range: AnyRange): Iterable<Placed> {
    const [side, reverse] = [sideOf(range), range.reverse === true]
    const index = range.index === undefined ? undefined : this.index(range.index)
    const rows = () => index === undefined ? this.#byKey(side, reverse) : this.#byIndex(index, side, reverse)
    const observer = this.#observer
    return { [Symbol.iterator]: observer === undefined ? rows : () => scanning(observer, range, rows()) }
  }

  /** The first row of a range, if it has any. */
  first(range: AnyRange): unknown {
    if (this.#observer !== undefined) return Iterator.from(this.within(range)).next().value?.[1]
    const [side, reverse] = [sideOf(range), range.reverse === true]
    const key = range.index === undefined
      ? Tree.firstKey(this.#rows, (key) => side(key, key), reverse)
      : this.index(range.index).firstWithin(side, reverse)?.key
    return key === undefined ? undefined : this.get(key)
  }

  /** The number of rows in a range. */
  count(range: AnyRange): number {
    const side = sideOf(range)
    const count = range.index === undefined
      ? Tree.count(this.#rows, (key) => side(key, key))
      : this.index(range.index).count(side)
    this.consulted(range)
    return count
  }

  /** Sets the row of a key, or removes it if `now` is `undefined`. Throws a `DuplicateKey` if that breaks a unique index. */
  changed(key: Key, now: unknown): TableValue {
    const before = this.get(key)
    if (now === before) return this
    if (this.#observer !== undefined) this.#consultUnique(now, before)
    const { weightOf } = this.#definition
    const last = this.#edits
    return new TableValue(
      this.#definition,
      now === undefined ? this.#rows.without(key) : this.#rows.with(key, now, true),
      this.#indexes.length === 0 ? this.#indexes : this.#indexes.map((index) => index.changed(key, now, before)),
      this.#weight - weightOf(before) + weightOf(now),
      last === undefined || last.count === mostEdits ? undefined : { count: last.count + 1, last, key, now, before },
      this.#observer,
    )
  }

  /** Adds rows faster than one by one. Throws a `DuplicateKey` if a key is taken, or if they break a unique index. */
  withNew(rows: ReadonlyArray<unknown>): TableValue {
    const { keyOf, weightOf } = this.#definition
    const [tree, keys] = [this.#rows.clone(), rows.map(keyOf)]
    keys.forEach((key, at) => {
      if (!tree.set(key, rows[at], false)) throw new DuplicateKey({ index: null, key })
    })
    const indexes = this.#indexes.map((index) => index.withNew(keys, rows))
    const weight = rows.reduce((sum: number, row) => sum + weightOf(row), this.#weight)
    return new TableValue(this.#definition, tree, indexes, weight)
  }

  /** Visits each row that differs from another version, or all rows if there is none. It skips the nodes that both share. */
  visitDifferences(before: TableValue | undefined, visit: Visit): void {
    if (before === undefined) return void this.#rows.forEachPair((key, row) => visit(key, row, undefined))
    const edit = this.#edits
    if (edit?.last !== undefined && edit.last === before.#edits) return visit(edit.key, edit.now, edit.before)
    this.#rows.diffAgainst(
      before.#rows,
      (key, row) => visit(key, row, undefined),
      (key, row) => visit(key, undefined, row),
      visit,
    )
  }

  /**
   * Visits the edits since an earlier version, which is several times as fast as comparing the trees. Keys come as text,
   * and may come several times. If the edits are not known, it visits the differences.
   */
  visitEdits(before: TableValue | undefined, visit: (key: string, now: unknown, before: unknown) => void): void {
    const known = before === undefined ? undefined : before.#edits
    let first = this.#edits
    while (first !== undefined && first !== known) first = first.last
    if (first === undefined) this.visitDifferences(before, (key, now, last) => visit(textOf(key), now, last))
    for (let at = first && this.#edits; at !== first && at?.last !== undefined; at = at.last) {
      visit(textOf(at.key), at.now, at.before)
    }
    this.#edits = { count: 0 }
  }

  [Symbol.iterator](): Iterator<unknown> {
    return this.consulted().#rows.values()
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

  /** A new key in a unique index is looked up there. */
  #consultUnique(now: unknown, before: unknown): void {
    for (const index of this.#indexes) {
      const [to, from] = index.definition.isUnique ? [index.keyOf(now), index.keyOf(before)] : []
      if (to === undefined || (from !== undefined && compare(to, from) === 0)) continue
      this.consulted({ index: index.definition.name, equals: to })
    }
  }

  *#byKey(side: Side, reverse: boolean): Generator<Placed> {
    for (const [key, row] of Tree.within(this.#rows, (key) => side(key, key), reverse)) yield [[key, key], row]
  }

  *#byIndex(index: Index, side: Side, reverse: boolean): Generator<Placed> {
    for (const { indexKey, key } of index.within(side, reverse)) yield [[indexKey, key], this.#rows.get(key)]
  }
}
