import { copyFileSync, rmSync, statSync } from "node:fs"
import { expect, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { segmentBytes } from "../../../../src/storage/limits.ts"
import type { Write } from "../../../../src/storage/mod.ts"
import { between, oneOf } from "../../../support/chance.ts"
import { blocks, range, replay } from "../../../support/seeds.ts"
import { applyAll, change, set } from "../../model.ts"
import { alter, copyFiles, journalIn, optionsFor, syncEach, temporaryDirectory, using } from "../fixture.ts"

const file = "test/storage/sqlite/journal/Records.system.test.ts"

const contentsOf = (directory: string) => using(optionsFor(directory), ({ records }) => records.load())
const holding = (steps: ReadonlyArray<ReadonlyArray<Write>>) =>
  Effect.map(temporaryDirectory, (directory) => {
    using(optionsFor(directory, "new"), (opened) => syncEach(opened, steps))
    return directory
  })

const quarter = "q".repeat(segmentBytes / 4)

it.effect("a journal uses the same few files again, although its first records stay for ever", () =>
  Effect.gen(function* () {
    const directory = yield* holding([[set("old", quarter)]])
    const files = new Set<number>()
    using(optionsFor(directory), (opened) => {
      for (let index = 0; index < 60; index++) {
        syncEach(opened, [[change("log", index, index + 1, { [index]: quarter })]])
        for (const path of journalIn(directory)) files.add(statSync(path).ino)
      }
    })
    expect(files.size).toBeLessThanOrEqual(5)
    expect(contentsOf(directory)).toEqual(applyAll([set("old", quarter), change("log", 59, 60, { 59: quarter })]))
  }))

const threeSegments = Array.from({ length: 10 }, (_, index) => [set(`cell ${index}`, quarter)])

it.effect.each(
  [[0, /1" is missing/], [1, /2" is missing/], [2, /10 syncs were acknowledged, but it holds only 8/]] as const,
)(
  "a journal is refused if it lacks a segment (%#)",
  ([at, fault]) =>
    Effect.map(holding(threeSegments), (directory) => {
      rmSync(String(journalIn(directory)[at]))
      expect(() => contentsOf(directory)).toThrow(fault)
    }),
)

it.effect.each([3, 4, 6])(
  "a journal is refused if a frame before its last segment is damaged (%i)",
  (index) =>
    Effect.map(holding(threeSegments), (directory) => {
      alter(directory, `cell ${index}`, "cell x")
      expect(() => contentsOf(directory)).toThrow(/"journal-\d+" is damaged/)
    }),
)

it.effect.each([1, 4])(
  "a sync that was not acknowledged is there whole, or not at all if it is torn (after %i)",
  (count) =>
    Effect.gen(function* () {
      const [steps, last] = [threeSegments.slice(0, count), [set("one", 1), set("other", "intact")]]
      const [before, whole, torn] = yield* Effect.forEach([steps, [...steps, last], [...steps, last]], holding)
      for (const directory of [whole, torn]) copyFileSync(`${before}/synced`, `${directory}/synced`)
      alter(String(torn), "intact", "\0\0\0\0\0\0")
      using(optionsFor(String(torn)), (opened) => syncEach(opened, [[set("later", 1)]]))
      expect(contentsOf(String(whole))).toEqual(applyAll([...steps.flat(), ...last]))
      expect(contentsOf(String(torn))).toEqual(applyAll([...steps.flat(), set("later", 1)]))
    }),
)

it.effect("a sync fails if an entry is not JSON, and earlier ones stay", () =>
  Effect.map(holding([[set("first", 1)]]), (directory) => {
    using(optionsFor(directory), ({ storage }) => {
      storage.write([set("first", 2), change("log", 0, 1, { 0: undefined })])
      expect(Effect.runSyncExit(storage.sync)).toMatchObject({ _tag: "Failure" })
    })
    expect(contentsOf(directory)).toEqual(applyAll([set("first", 1)]))
  }))

/** A sync of any kind after these writes. */
const step = Effect.fnUntraced(function* (before: ReadonlyArray<Write>) {
  const log = yield* oneOf("log", "log", "other\tlog\n")
  const { entries, firstIndex } = applyAll(before).logs.get(log) ?? { entries: [], firstIndex: 3 }
  const [end, value, cell] = [firstIndex + entries.length, before.length, `cell ${yield* between(0, 4)}`]
  const earlier = Math.max(0, firstIndex - 1)
  return yield* oneOf<ReadonlyArray<Write>>(
    [change(log, firstIndex, end + 1, { [end]: value }), set(cell, value)],
    [change(log, firstIndex, end + 2, { [firstIndex]: value, [end]: value, [end + 1]: `\t${value}\n` })],
    [set(cell, undefined)],
    [set("filler", quarter.repeat(4)), set("filler", undefined)],
    [change(log, Math.max(firstIndex, end - 2), end, {})],
    [change(log, firstIndex, Math.max(firstIndex, end - 1), {})],
    [
      yield* oneOf(
        change(log, end + 5, end + 5, {}),
        change(log, earlier, end + 1, { [earlier]: value, [end]: value }),
      ),
    ],
  )
})

const lives = Effect.fnUntraced(function* (seed: number) {
  const root = yield* temporaryDirectory
  const written: Array<Write> = []
  let directory = yield* holding([])
  for (let life = 1; life <= 6; life++) {
    const steps: Array<ReadonlyArray<Write>> = []
    for (let count = yield* between(1, 12); count > 0; count--) steps.push(yield* step([...written, ...steps.flat()]))
    written.push(...steps.flat())
    using(optionsFor(directory), (opened) => {
      syncEach(opened, steps)
      expect(opened.records.load(), replay(file, seed)).toEqual(applyAll(written))
      copyFiles(directory, `${root}/${life}`)
    })
    if (yield* oneOf(true, false)) directory = `${root}/${life}`
    expect(contentsOf(directory), replay(file, seed)).toEqual(applyAll(written))
  }
})

it.each(blocks(2, 12).map((seeds) => [range(seeds), seeds] as const))(
  "all writes are there after any syncs, crashes and stops, while segments come and go (seeds %s)",
  (_, seeds) => seeds.forEach((seed) => Effect.runSync(Effect.scoped(Random.withSeed(lives(seed), seed)))),
)
