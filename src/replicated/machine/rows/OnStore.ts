/**
 * A version of a table whose rows are in a store: those of its base, without the *hidden* ones, and with the *added* ones. A changed
 * row is in both of these small tables. When the base has moved on, a version adjusts them the next time that it is used, and so keeps
 * its value.
 *
 * @module
 */
import { Iterable } from "effect"
import { invariant } from "../../../internal/invariant.ts"
import { knobs } from "../../../internal/knobs.ts"
import type { Interval } from "../../../model/RowStore.ts"
import { type Contents, duplicatesIn, type Entry, InHeap, order } from "../../../model/table/Contents.ts"
import { all, compare, type Cursor, type Key, type Span, spanOf } from "../../../model/table/Key.ts"
import { keptTooLong, merged, type Row, type Rows } from "../../../model/table/Rows.ts"
import type { Visit } from "../../../model/table/tree.ts"
import { type IsOver, untimed } from "../run/slice.ts"
import type { Base, Change, Progress } from "./Base.ts"
import * as Keys from "./keys.ts"
import { type IsPinned, pinning } from "./pinning.ts"

/** How a version differs from its base after a step. */
export interface Overlay {
  readonly step: number
  readonly added: InHeap<Row>
  readonly hidden: InHeap<Row>
  /** What is left of intervals that begin with many hidden rows. A call that drains a queue would pass those again and again. */
  shortcuts: ReadonlyMap<string, Interval> | undefined
}

/** An entry of the base. */
interface Found extends Entry {
  readonly place: string
  readonly text: string
  readonly isHidden: boolean
}

/** A shortcut passes at least so many rows, and a version has at most so many. */
const [minPassed, maxShortcuts] = [8, 16]

/** A sample has runs of so many neighbours. */
const runLength = 16

const byKey = (a: readonly [Key, unknown], b: readonly [Key, unknown]): number => compare(a[0], b[0])

const directed = <A>(by: (a: A, b: A) => number, { reverse }: Span): typeof by => reverse ? (a, b) => by(b, a) : by

/** Hidden entries take part in the merge. Otherwise the next visible one would have to be found first, however far away. */
function* joined(added: Iterable<Entry>, found: Iterable<Found>, span: Span): Generator<Entry> {
  for (const [entry, own, stored] of merged(added, found, directed(order, span))) {
    if (own !== undefined || stored?.isHidden === false) yield entry
  }
}

function* changesWithin({ added, hidden }: Overlay, span: Span): Generator<Change> {
  for (const [[key], now, old] of merged(added.rows(span), hidden.rows(span), byKey)) {
    yield { key, row: now?.[1], before: old?.[1] }
  }
}

/** All changes, first those after a key. If each step began at the lowest key, a few busy rows there could keep it from all others. */
const changesAfter = (overlay: Overlay, last: Key | undefined): Iterable<Change> =>
  last === undefined ? changesWithin(overlay, all) : Iterable.appendAll(
    changesWithin(overlay, spanOf({ after: [last, last] })),
    Iterable.takeWhile(changesWithin(overlay, all), ({ key }) => compare(key, last) <= 0),
  )

/** The contents of a table in a store. */
export class OnStore implements Contents<Row> {
  readonly base: Base
  size: number
  private last: Overlay

  private constructor(base: Base, overlay: Overlay) {
    this.base = base
    this.last = overlay
    this.size = base.size - overlay.hidden.size + overlay.added.size
  }

  /** The version that differs from the base in these rows. */
  static over(base: Base, added: InHeap<Row>, hidden: InHeap<Row> = InHeap.empty()): OnStore {
    return new OnStore(base, { step: base.step, added, hidden, shortcuts: undefined })
  }

  /** Throws if the base has moved too far. */
  get overlay(): Overlay {
    const { base, last } = this
    if (!base.remembers(last.step)) throw new Error(keptTooLong)
    return last.step === base.step ? last : this.last = this.adjusted()
  }

  /** For work that outlasts many calls: this version, or a later one that is cheaper to read; `undefined` if the table is gone. */
  get recent(): Contents<Row> | undefined {
    const { base, last } = this
    return base.isDropped ? undefined : last.step === base.step ? this : base.target?.contents
  }

  get indexNames(): ReadonlyArray<string> {
    const names = new Set([...this.base.indexNames, ...this.overlay.added.indexNames])
    return [...names].filter((index) => this.count(spanOf({ index })) > 0)
  }

  /** Throws if some rows of this stored version can no longer be read. It skips those that it shares with a checked version. */
  check(checked: Contents<Row> | undefined): void {
    const shared = checked !== undefined && this.isNear(checked) ? checked.overlay.added : InHeap.empty<Row>()
    this.overlay.added.visitDifferences(shared, (_, row) => {
      if (row !== undefined && row.data === undefined) throw new Error(keptTooLong)
    })
  }

  get(key: Key): Row | undefined {
    const { added, hidden } = this.overlay
    return added.get(key) ?? (hidden.get(key) === undefined ? this.base.get(key) : undefined)
  }

  peek(key: Key): Row | undefined {
    return this.overlay.added.get(key)
  }

  *rows(span: Span): Generator<readonly [Key, Row]> {
    const added = Iterable.map(this.overlay.added.rows(span), ([key, row]) => ({ key, row }))
    const by = directed((a: Pick<Entry, "key">, b) => compare(a.key, b.key), span)
    for (const [{ key }, own, stored] of merged(added, this.found("range", span), by)) {
      const row = own?.row ?? (stored?.isHidden === false ? this.base.rowAt(stored.place, stored.text) : undefined)
      if (row !== undefined) yield [key, row]
    }
  }

  entries(span: Span): Iterable<Entry> {
    return joined(this.overlay.added.entries(span), this.found("range", span), span)
  }

  first(span: Span): Entry | undefined {
    const own = this.overlay.added.first(span)
    const [first] = joined(own === undefined ? [] : [own], this.found("first", span), span)
    return first
  }

  count(span: Span): number {
    const { base, overlay: { added, hidden } } = this
    return base.store.count(Keys.intervalOf(base.spaceOf(span.index), span)) - hidden.count(span) + added.count(span)
  }

  sample(maxCount: number, visit: (key: Key, row: Row | undefined) => void, isOver: IsOver = untimed()): void {
    const { base, overlay: { added } } = this
    if (this.size <= maxCount) {
      return Iterable.forEach(Iterable.takeWhile(this.rows(all), () => !isOver()), ([key, row]) => visit(key, row))
    }
    const [space, ofAdded] = [base.spaceOf(undefined), Math.ceil(maxCount * added.size / this.size)]
    if (ofAdded > 0) added.sample(ofAdded, visit)
    const landmarks = base.store.landmarks(space, Math.ceil(maxCount / runLength))
    for (const from of landmarks) {
      const run = this.found("sample", all, { from, to: `${space}~` }).take(
        Math.floor((maxCount - ofAdded) / landmarks.length),
      )
      for (const { isHidden, key, place, text } of run) {
        if (isOver()) return
        if (!isHidden) visit(key, base.rowAt(place, text))
      }
    }
  }

  draft(): OnStore {
    const { added, hidden, shortcuts, step } = this.overlay
    return new OnStore(this.base, { step, added: added.draft(), hidden: hidden.draft(), shortcuts })
  }

  put(key: Key, row: Row | undefined, before: Row | undefined): void {
    const { added, hidden } = this.overlay
    const own = added.get(key)
    if (own === undefined) hidden.put(key, before, undefined)
    added.put(key, row, own)
    this.size += Number(row !== undefined) - Number(before !== undefined)
  }

  isNear(other: Contents<Row>): other is OnStore {
    return other instanceof OnStore && other.base === this.base && this.base.remembers(other.last.step)
  }

  visitDifferences(before: Contents<Row>, visit: Visit<Key, Row>): void {
    invariant(this.isNear(before), "the other version has another base")
    const differing = (part: "added" | "hidden") => {
      const keys: Array<readonly [Key, unknown]> = []
      this.overlay[part].visitDifferences(before.overlay[part], (key, row) => keys.push([key, row]))
      return keys
    }
    for (const [[key]] of merged(differing("added"), differing("hidden"), byKey)) {
      const [row, old] = [this.get(key), before.get(key)]
      if (row !== old) visit(key, row, old)
    }
  }

  /** Moves the base one step towards this version, which must be installed. Returns whether it can come no closer. */
  write(progress: Progress, isPinned: IsPinned = pinning(0)): boolean {
    const { base, overlay, overlay: { added, hidden } } = this
    base.follow(this, progress)
    let isWhole = true
    const changes = function* (): Generator<Change> {
      for (const change of changesAfter(overlay, base.stoppedAt)) {
        if (change.row !== undefined && isPinned(change.row)) isWhole = false
        else yield change
      }
    }
    const isDone = base.advance(changes(), added.size + hidden.size, progress)
    if (isDone && isWhole) {
      this.last = { step: base.step, added: InHeap.empty(), hidden: InHeap.empty(), shortcuts: undefined }
    }
    return isDone
  }

  private adjusted(): Overlay {
    const { base, last } = this
    const [added, hidden] = [last.added.draft(), last.hidden.draft()]
    for (const { before, key, row } of base.since(last.step)) {
      const own = added.get(key)
      const old = hidden.get(key)
      const kept = own ?? (old === undefined ? before : undefined)
      added.put(key, kept === row ? undefined : kept, own)
      hidden.put(key, kept === row ? undefined : row, old)
    }
    return { step: base.step, added, hidden, shortcuts: undefined }
  }

  /** The entries of the base. Hidden ones at the start may be left out. */
  private *found(
    purpose: "range" | "first" | "sample",
    span: Span,
    interval: Interval = Keys.intervalOf(this.base.spaceOf(span.index), span),
  ): Generator<Found> {
    const [{ base, overlay }, { from, to }, { index, reverse }] = [this, interval, span]
    const [name, space] = [`${from}\t${to}\t${reverse}`, base.spaceOf(index)]
    let passed = 0
    for (const [place, text] of base.scan(overlay.shortcuts?.get(name) ?? interval, reverse, space + purpose)) {
      const { indexKey, key } = (index === undefined ? ownEntry : Keys.decodeEntry)(place.slice(space.length))
      const isHidden = overlay.hidden.get(key) !== undefined
      yield { indexKey, key, place, text, isHidden }
      if (!isHidden) passed = -Infinity
      else if (++passed % minPassed === 0) {
        const others = overlay.shortcuts?.size === maxShortcuts ? undefined : overlay.shortcuts
        overlay.shortcuts = new Map(others).set(name, reverse ? { from, to: place } : { from: `${place}~`, to })
      }
    }
  }
}

const ownEntry = (text: string): Entry => {
  const key = Keys.decode(text)
  return { indexKey: key, key }
}

// ---------------------------------------------------------------------------------------------------------------------
// Reads a whole table while calls go on. A version in a store does not last that long, so each page may come from a later one.

/** The rows of a table. It leaves out those that a later migration has converted, or a later write has replaced unread. */
export function* rowsOf(rows: Rows): Generator<readonly [Key, Row]> {
  const { contents, header } = rows
  if (!(contents instanceof OnStore)) return yield* rows.entries()
  for (let after: Cursor | undefined, recent; (recent = contents.recent) !== undefined;) {
    const page: Array<readonly [Key, Row]> = []
    let length = 0
    for (const pair of recent.rows(spanOf({ after }))) {
      after = [pair[0], pair[0]]
      if (page.push(pair) === knobs.rowsPerPage || (length += pair[1].length) > knobs.lengthPerPage) break
    }
    if (page.length === 0) return
    yield* page.filter(([, { data, version }]) => data !== undefined && version <= header.migrations.length)
  }
}

/** The neighbours in an index that have the same key, for each page. Pages overlap, so both of a pair are from one version. */
export function* duplicatesOf(contents: OnStore, index: string): Generator<ReadonlyArray<readonly [Entry, Entry]>> {
  for (let after: Cursor | undefined, recent; (recent = contents.recent) !== undefined;) {
    const page = Iterator.from(recent.entries(spanOf({ index, after }))).take(knobs.rowsPerPage + 1).toArray()
    yield [...duplicatesIn(page)]
    const last = page[knobs.rowsPerPage - 1]
    if (last === undefined) return
    after = [last.indexKey, last.key]
  }
}
