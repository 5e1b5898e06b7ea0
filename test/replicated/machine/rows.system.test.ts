/** A table in a store behaves as one in the heap does. */
import { expect, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { vi } from "vitest"
import { InHeap } from "../../../src/model/table/Contents.ts"
import { all, type AnyRange, compare, type Key, type Part, spanOf } from "../../../src/model/table/Key.ts"
import { noKeys, Row, Rows } from "../../../src/model/table/Rows.ts"
import { Base, RowCache } from "../../../src/replicated/machine/rows/Base.ts"
import * as Keys from "../../../src/replicated/machine/rows/keys.ts"
import { OnStore, rowsOf } from "../../../src/replicated/machine/rows/OnStore.ts"
import { Pacing } from "../../../src/replicated/machine/rows/Pacing.ts"
import { pinning } from "../../../src/replicated/machine/rows/pinning.ts"
import { StoredTables } from "../../../src/replicated/machine/rows/StoredTables.ts"
import { apply, diff } from "../../../src/replicated/machine/stored/Patch.ts"
import { digestOf } from "../../../src/replicated/machine/stored/Stored.ts"
import { MemoryEngine } from "../../../src/storage/rows/Engine.ts"
import { Stores } from "../../../src/storage/rows/Store.ts"
import { between, oneOf } from "../../support/chance.ts"

const parts: ReadonlyArray<Part> = [
  ...[false, true, -Number.MAX_VALUE, -2, -1.5, -Number.MIN_VALUE, 0, Number.MIN_VALUE, 1, 1 + 2 ** -52, 2, 2 ** 53],
  ...[
    "",
    "\0",
    "\n",
    " ",
    "!",
    "!20",
    '"',
    "#",
    ":",
    "a",
    "a ",
    "a\0",
    "ab",
    "|",
    "}",
    "~",
    "é",
    "\uD83D",
    "😀",
    "\uFFFF",
  ],
]
const keys: ReadonlyArray<Key> = parts.flatMap((
  part,
): ReadonlyArray<Key> => [part, [part], [part, ""], ["a", part], ["a", 1, part]])
const anyKey = Effect.orDie(Random.choice(keys))
const index = "by: name."

it("keys sort as their texts do, and come back from them", () => {
  const sorted = keys.toSorted(compare)
  expect(sorted.map(Keys.encode).sort().map(Keys.decode)).toEqual(sorted)
  expect(keys.map(Keys.encode).join("")).toMatch(/^[ -}]+$/)
  expect(keys.map((key) => Keys.decodeEntry(Keys.encode(key).repeat(2)))).toEqual(
    keys.map((key) => ({ indexKey: key, key })),
  )
  expect(Keys.encode(-0)).toBe(Keys.encode(0))
})

const header = { kind: "Table", built: {}, migrations: [] }
const newBase = () => new Base(1, new Stores(new MemoryEngine(Effect.void)).open(), new RowCache(1000))
const over = (base: Base) => Rows.over(header, OnStore.over(base, InHeap.empty()), Rows.of(header))

const write = (rows: Rows, batches: number, underWay = 0) => {
  while (rows.contents instanceof OnStore && !rows.contents.write({ batches, underWay }));
  return rows
}

const changed = (rows: Rows, changes: ReadonlyArray<readonly [Key, number | undefined, (Key | undefined)?]>) => {
  const draft = rows.draft()
  for (const [key, n, indexKey] of changes) {
    draft.put(
      key,
      n === undefined ? n : new Row({ n }, indexKey === undefined ? noKeys : { [index]: indexKey }, n, 0),
      draft.get(key),
    )
  }
  return draft
}

const anyRange = Effect.gen(function* () {
  const range: AnyRange = { index: yield* oneOf(undefined, index), reverse: yield* oneOf(true, false) }
  for (let left = yield* between(0, 2); left > 0; left--) {
    Object.assign(range, { [yield* oneOf("equals", "prefix", "gt", "gte", "lt", "lte")]: yield* anyKey })
  }
  const key = yield* anyKey
  return yield* oneOf<AnyRange>(range, range, { ...range, after: [range.index ? yield* anyKey : key, key] })
})

const seenIn = ({ contents, size, weight }: Rows, range: AnyRange) => {
  const span = spanOf(range)
  const found = span.index === undefined
    ? Array.from(contents.rows(span), ([key, row]) => [key, row.data])
    : Array.from(contents.entries(span), ({ indexKey, key }) => [indexKey, key, contents.get(key)?.data])
  return JSON.stringify([size, weight, contents.indexNames, contents.count(span), contents.first(span)?.key, found])
}

it.effect.each([1, 2, 3, 4])(
  "a leader's versions under way, and a follower's, read as in the heap while their bases move (seed %i)",
  (seed) =>
    Effect.gen(function* () {
      let newest = { heap: Rows.of(header), stored: over(newBase()) }
      let [installed, follower, batches] = [newest, over(newBase()), 0]
      const underWay: Array<typeof newest & { patch: string }> = []
      for (let round = 0; round < 250; round++) {
        const next = (yield* oneOf(true, false)) ? underWay.shift() : undefined
        if (next === undefined) {
          const change = Effect.all([
            anyKey,
            oneOf(undefined, round, round),
            Effect.flatMap(anyKey, (key) => oneOf(key, "a", undefined)),
          ])
          const changes = yield* Effect.replicateEffect(change, yield* oneOf(1, 3, 60))
          const [heap, stored] = [changed(newest.heap, changes), changed(newest.stored, changes)]
          underWay.push({ heap, stored, patch: JSON.stringify(diff(stored, newest.stored) ?? ["rows", null, []]) })
          newest = { heap, stored }
        } else {
          const patched = apply(JSON.parse(next.patch), follower) as Rows
          expect([digestOf(patched, follower), digestOf(next.stored, installed.stored)]).toEqual([
            digestOf(next.heap),
            digestOf(next.heap),
          ])
          ;[installed, follower] = [next, patched]
          batches++
          if (yield* oneOf(true, false)) write(follower, batches)
          if (yield* oneOf(true, false)) write(next.stored, batches, underWay.length)
        }
        const [range, { heap, stored }] = [yield* anyRange, yield* oneOf(installed, ...underWay)]
        expect(seenIn(stored, range), JSON.stringify(range)).toBe(seenIn(heap, range))
        expect(seenIn(follower, range), JSON.stringify(range)).toBe(seenIn(installed.heap, range))
      }
    }).pipe(Random.withSeed(seed)),
)

it("an old version keeps its rows for a while, and then says that it is too old", () => {
  const old = write(changed(over(newBase()), [["a", 1]]), 1)
  let rows = write(changed(old, [["a", 2], ["b", 2]]), 2)
  expect([old.get("a")?.data, old.get("b"), old.size]).toEqual([{ n: 1 }, undefined, 1])
  for (let batches = 3; batches < 8; batches++) rows = write(changed(rows, [["a", batches]]), batches)
  expect(() => old.get("a")).toThrow("a table was kept beyond its call")
})

const numbers = (base: Base) => write(changed(over(base), Array.from({ length: 2000 }, (_, n) => [n, n])), 1)

it("a follower replaces a short row without reading it", () => {
  const base = newBase()
  const [leader, follower] = [numbers(newBase()), numbers(base)]
  const get = vi.spyOn(base.store, "get")
  const patched = write(apply(diff(changed(leader, [[7, 70], [-1, 1]]), leader) ?? null, follower) as Rows, 2)
  expect(get).not.toHaveBeenCalled()
  expect([patched.get(7)?.data, patched.size]).toEqual([{ n: 70 }, 2001])
})

it("a call that drains a table from its start does not pass the removed rows again and again", () => {
  const base = newBase()
  let rows = numbers(base)
  const scan = vi.spyOn(base.store, "scan")
  for (let first; (first = rows.contents.first(all)) !== undefined;) rows = changed(rows, [[first.key, undefined]])
  expect(rows.size).toBe(0)
  expect(scan.mock.results.reduce((sum, { value }) => sum + value.pairs.length, 0)).toBeLessThan(2000 * 12)
})

it("a page does not pass all later rows if those have changed too", () => {
  const base = newBase()
  const stored = numbers(base)
  const rows = changed(stored, Array.from({ length: stored.size }, (_, key) => [key, -1]))
  const scan = vi.spyOn(base.store, "scan")
  const span = spanOf({ gte: 100 })
  const page = Iterator.from(rows.contents.rows(span)).take(2).map(([key]) => key)
  expect([...page, rows.contents.first(span)?.key]).toEqual([100, 101, 100])
  expect(scan.mock.results.reduce((sum, { value }) => sum + value.pairs.length, 0)).toBeLessThan(30)
})

it("a survey of an old version leaves out a row that was replaced unread", () => {
  const [leaders, old] = [numbers(newBase()), numbers(newBase())]
  const patch = diff(changed(leaders, [[7, -1]]), leaders)
  const next = apply(patch ?? null, old)
  if (next instanceof Rows) write(next, 2)
  old.get(0)
  expect(Array.from(rowsOf(old), ([, row]) => row.stored)).toHaveLength(1999)
})

it("a range takes one seek if the last one was as long, and `first` still reads little", () => {
  const base = newBase()
  const { contents } = numbers(base)
  const range = (gte: number) => Array.from(contents.rows(spanOf({ gte, lt: gte + 100 })))
  range(0)
  const scan = vi.spyOn(base.store, "scan")
  contents.first(all)
  range(200)
  expect(scan.mock.results.map(({ value }) => value.pairs.length)).toEqual([2, 100])
})

it("the first step of a move ends with its slice, however many rows the table has had", () => {
  const base = new Base(1, new Stores(new MemoryEngine(Effect.void)).open(), new RowCache(1000), 1600)
  const { contents } = changed(over(base), Array.from({ length: 1600 }, (_, n) => [n, n]))
  if (contents instanceof OnStore) contents.write({ batches: 0, underWay: 0, isOver: () => base.size === 10 })
  expect(base.size).toBe(10)
})

it("a table that has moved also leaves its changes to later steps once its time is over", () => {
  const base = newBase()
  const stored = numbers(base)
  const { contents } = changed(stored, Array.from({ length: 1000 }, (_, n) => [stored.size + n, n]))
  const progress = { batches: 5, underWay: 0 }
  const isDone = (contents as OnStore).write({ ...progress, isOver: () => base.size === stored.size + 10 })
  expect([isDone, base.size]).toEqual([false, stored.size + 10])
  expect([(contents as OnStore).write(progress), base.size]).toEqual([true, stored.size + 1000])
})

it("busy rows at the lowest keys do not keep a move from the other rows", () => {
  const base = new Base(1, new Stores(new MemoryEngine(Effect.void)).open(), new RowCache(1000), 100)
  let rows = changed(over(base), Array.from({ length: 100 }, (_, n) => [n, n]))
  for (let batches = 0; batches < 10; batches++) {
    let left = 10
    rows = changed(rows, Array.from({ length: 10 }, (_, n) => [n, 1000 + batches]))
    ;(rows.contents as OnStore).write({ batches, underWay: 0, isOver: () => left-- <= 0 })
  }
  expect(base.size).toBe(100)
  expect([rows.get(3)?.stored, rows.get(99)?.stored]).toEqual([{ n: 1009 }, { n: 99 }])
})

/** A store with one table for each of these sizes. It has not written their rows yet. */
const storeWith = (sizes: ReadonlyArray<number>) => {
  const tables = new StoredTables(new Stores(new MemoryEngine(Effect.void)).open(), 1000)
  const grown = (rows: Rows, count: number) =>
    changed(rows, Array.from({ length: count }, (_, n) => [rows.size + n, n]))
  const all = sizes.map((size, at) => ({ name: `${at}`, data: { stored: grown(Rows.of(header), size) } }))
  const records = new Map(all.map((record) => [record.name, record])) as never
  for (const { data, name } of all) tables.adopt(records, { service: name, path: [], rows: data.stored })
  const add = (at: number, count: number) => void (all[at]!.data.stored = grown(all[at]!.data.stored, count))
  return { add, tables, records }
}

it("many tables together leave no more to later slices than one does", () => {
  const { add, records, tables } = storeWith(Array(24).fill(0))
  const waiting = Array.from({ length: 30 }, (_, batches) => {
    for (let at = 0; at < 24; at++) add(at, 50)
    return tables.write(records, { batches, underWay: 0, isOver: () => true })
  })
  expect(Math.max(...waiting)).toBeLessThan(2048)
})

it("a move gets its slices, although another table could use them all", () => {
  const { add, records, tables } = storeWith([0, 500])
  for (let batches = 0; batches < 6; batches++) {
    let left = 100
    expect(tables.isMoving).toBe(batches < 5)
    add(0, 200)
    tables.write(records, { batches, underWay: 0, isOver: () => left-- <= 0 })
  }
})

it("a store is no longer late once the rows that it lacked are gone again", () => {
  const base = newBase()
  const progress = { batches: 0, underWay: 0, isOver: () => true }
  const rows = changed(over(base), [[0, 0], [1, 1]])
  ;(rows.contents as OnStore).write(progress)
  expect(base.pacing.isLate).toBe(true)
  ;(changed(rows, [[1, undefined]]).contents as OnStore).write(progress)
  expect(base.pacing.isLate).toBe(false)
})

/** Adds 50 rows of 100,000 characters again and again, with one step each time, as a node does that replays its log. */
const replayLongRows = (writeSets: number) => {
  const base = newBase()
  const text = "x".repeat(100_000)
  let rows = over(base)
  for (let batches = 0; batches < writeSets; batches++) {
    rows = rows.draft()
    for (let n = 0; n < 50; n++) rows.put(rows.size, new Row({ text }, {}, 1, 0), undefined)
    ;(rows.contents as OnStore).write({ batches, underWay: 0, isOver: () => true })
  }
  return { base, waiting: rows.size - base.size }
}

it("long rows do not pile up in the heap if each write set changes more than a step", () => {
  expect(replayLongRows(12).waiting).toBeLessThan(200)
})

it("a long row counts as many short ones towards the next snapshot", () => {
  const { base } = replayLongRows(3)
  expect(base.changed).toBeGreaterThan(40 * base.size)
})

it("a store without time lets fewer rows wait if they are long", () => {
  const pacing = new Pacing(0)
  expect(pacing.quotaOf(100).despiteTime).toBe(1)
  pacing.took(100, 100 * 200_000, true)
  expect(pacing.quotaOf(5).despiteTime).toBe(1)
  expect(pacing.quotaOf(20).despiteTime).toBeGreaterThan(10)
})

it.each([100, 1000, 1400])(
  "a move catches up with %i new rows per step, even if its slices have no time",
  (perStep) => {
    const base = new Base(1, new Stores(new MemoryEngine(Effect.void)).open(), new RowCache(1000), 500)
    const grown = (rows: Rows, count: number) =>
      changed(rows, Array.from({ length: count }, (_, n) => [rows.size + n, n]))
    let rows = grown(over(base), 500)
    const taken: Array<number> = []
    for (let batches = 1; base.size < rows.size && batches < 60; batches++) {
      const { size } = base
      rows = grown(rows, perStep)
      if (rows.contents instanceof OnStore) rows.contents.write({ batches, underWay: 0, isOver: () => true })
      taken.push(base.size - size)
    }
    expect(base.size).toBe(rows.size)
    expect(taken[0], "a small debt is left to the slices").toBeLessThan(100)
    expect(Math.max(...taken)).toBeLessThanOrEqual(1536)
  },
)

it("huge rows stay out of the store while there is memory for them, and keep their value and digest", () => {
  const base = newBase()
  const edits = (round: number) => [0, 1, 2, 3].map((key) => [key, (key === 0 ? 1 : 5e6) + round] as const)
  let rows = over(base)
  for (const round of [0, 1, 2]) {
    const [before, twin] = [rows, changed(Rows.of(header), edits(round))]
    rows = changed(before, edits(round))
    expect(digestOf(rows, before)).toBe(digestOf(twin))
    expect((rows.contents as OnStore).write({ batches: round, underWay: 0 }, pinning(4 * 11e6))).toBe(true)
    expect([base.size, seenIn(rows, {})]).toEqual([2, seenIn(twin, {})])
  }
})

it("while a table moves into its store, the check after a removal looks at none of the other rows", () => {
  const before = changed(over(newBase()), Array.from({ length: 2000 }, (_, n) => [n, n]))
  const after = before.draft()
  after.put(0, undefined, before.get(0))
  using reads = vi.spyOn(before.get(1000)!, "data", "get")
  ;(after.contents as OnStore).check(before.contents)
  expect(reads).not.toHaveBeenCalled()
})

it("the check of an old version finds a row that was replaced without being read", () => {
  const before = over(newBase())
  const after = before.draft()
  after.put("a", new Row(undefined, noKeys, 1, 0), undefined)
  expect(() => (after.contents as OnStore).check(before.contents)).toThrow("kept beyond its call")
})
