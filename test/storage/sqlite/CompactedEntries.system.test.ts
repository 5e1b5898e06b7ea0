/** Entries that a snapshot has replaced are deleted a few at a time, and no longer belong to the log. */
import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { change } from "../model.ts"
import { type Opened, opening, optionsFor, syncEach, temporaryDirectory, using } from "./fixture.ts"

const value = "v".repeat(3000)
const entries = (from: number, to: number) =>
  Object.fromEntries(Array.from({ length: to - from }, (_, i) => [from + i, `${from + i} ${value}`]))
const texts = (from: number, to: number) => Object.values(entries(from, to))

const rows = ({ db }: Opened) => Number(db.prepare("SELECT count(*) AS n FROM entries_1").get()?.n)
/** The first position that is still stored. Unlike `rows`, it does not read the whole table. */
const oldest = ({ db }: Opened) => Number(db.prepare("SELECT min(position) AS n FROM entries_1").get()?.n)
const pages = ({ db }: Opened) => Number(db.prepare("PRAGMA page_count").get()?.page_count)
const log = (opened: Opened) => Effect.runSync(opened.storage.load).logs.get("log")

/** Makes a log of 3,000 entries, and compacts it to the last ten. */
const compacted = (opened: Opened) => {
  syncEach(opened, [[change("log", 0, 3000, entries(0, 3000))]])
  syncEach(opened, [[change("log", 2990, 3000, {})]])
}

/** Appends entries, one per sync. */
const grow = (opened: Opened, first: number, from: number, to: number) =>
  syncEach(
    opened,
    Array.from({ length: to - from }, (_, i) => [change("log", first, from + i + 1, entries(from + i, from + i + 1))]),
  )

/** Appends entries too, and returns how many rows are left at the end, how many syncs deleted rows, and how many at most. */
const observed = (opened: Opened, first: number, from: number, to: number) => {
  const before = rows(opened)
  const slices: Array<number> = []
  for (let end = from; end < to; end++) {
    const start = oldest(opened)
    grow(opened, first, end, end + 1)
    if (oldest(opened) > start) slices.push(oldest(opened) - start)
  }
  const kept = rows(opened)
  expect(slices.reduce((sum, slice) => sum + slice, 0)).toBe(before + to - from - kept)
  return { kept, slices: slices.length, most: Math.max(...slices) }
}

describe("SqliteStorage: compacted entries", () => {
  it.effect("are deleted as the log grows, so that no sync takes long and the file hardly grows", () =>
    Effect.gen(function* () {
      const opened = yield* opening(optionsFor(yield* temporaryDirectory, "new"))
      compacted(opened)
      const before = pages(opened)
      expect(rows(opened)).toBeGreaterThan(2000)
      const { kept, most } = observed(opened, 2990, 3000, 5000)
      expect(kept).toBe(2010)
      expect(most).toBeLessThan(700)
      expect(pages(opened)).toBeLessThan(1.2 * before)
      expect(log(opened)).toEqual({ firstIndex: 2990, entries: texts(2990, 5000) })
    }))

  it.effect("are deleted by length, not by number, so that syncs stay short and the file small if entries get longer", () =>
    Effect.gen(function* () {
      const opened = yield* opening(optionsFor(yield* temporaryDirectory, "new"))
      compacted(opened)
      const wide = "w".repeat(65_536)
      let most = 0
      let before = pages(opened)
      for (let end = 3000; end < 3600; end++) {
        const first = end - end % 16
        syncEach(opened, [[change("log", Math.max(2990, first), end + 1, { [end]: wide })]])
        // The log has 16 entries of 16 pages each, and as many compacted ones are left. The short ones are long gone.
        if (end === 3100) before = pages(opened)
        if (end > 3100) most = Math.max(most, pages(opened))
      }
      expect(most).toBeLessThan(1.5 * before)
      expect(rows(opened)).toBeLessThan(100)
      syncEach(opened, [[change("log", 3600, 3600, {})]])
      const then = observed(opened, 3600, 3600, 4600)
      expect(then.kept).toBe(1000)
      expect(then.most).toBeLessThan(40)
    }))

  it.effect("are deleted several at a time, because each changed page has its cost", () =>
    Effect.gen(function* () {
      const opened = yield* opening(optionsFor(yield* temporaryDirectory, "new"))
      compacted(opened)
      const { slices } = observed(opened, 2990, 3000, 4500)
      expect(slices).toBeGreaterThan(3)
      expect(slices).toBeLessThan(10)
    }))

  it.effect("are not part of the log after a restart either, and are still deleted", () =>
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      using(optionsFor(directory, "new"), compacted)
      using(optionsFor(directory), (opened) => {
        expect(log(opened)).toEqual({ firstIndex: 2990, entries: texts(2990, 3000) })
        grow(opened, 2990, 3000, 3400)
      })
      using(optionsFor(directory), (opened) => {
        expect(rows(opened)).toBeLessThan(3000)
        grow(opened, 2990, 3400, 5000)
        expect(rows(opened)).toBe(2010)
      })
    }))

  it.effect("do not come back when the log begins again, later or earlier", () =>
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      using(optionsFor(directory, "new"), (opened) => {
        compacted(opened)
        // As when a lagging node receives a snapshot.
        syncEach(opened, [[change("log", 9000, 9000, {})]])
        expect(log(opened)).toEqual({ firstIndex: 9000, entries: [] })
      })
      using(optionsFor(directory), (opened) => {
        expect(log(opened)).toEqual({ firstIndex: 9000, entries: [] })
        syncEach(opened, [[change("log", 9000, 9001, { 9000: "s" })]])
        expect(log(opened)).toEqual({ firstIndex: 9000, entries: ["s"] })
        syncEach(opened, [[change("log", 100, 101, { 100: "t" })]])
        expect(log(opened)).toEqual({ firstIndex: 100, entries: ["t"] })
        expect(rows(opened)).toBe(1)
      })
      using(optionsFor(directory), (opened) => expect(log(opened)).toEqual({ firstIndex: 100, entries: ["t"] }))
    }))

  it.effect("are still verified when the directory is opened", () =>
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      using(optionsFor(directory, "new"), compacted)
      using(optionsFor(directory), ({ db }) => db.exec(`UPDATE entries_1 SET value = '"x"' WHERE position = 2000`))
      expect(() => using(optionsFor(directory), () => {})).toThrow(/the log "log" is damaged at entry 2000/)
    }))
})
