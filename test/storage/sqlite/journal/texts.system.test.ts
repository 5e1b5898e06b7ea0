import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { knobs } from "../../../../src/internal/knobs.ts"
import * as Text from "../../../../src/model/Text.ts"
import type { Write } from "../../../../src/storage/mod.ts"
import { alter, type Opened, opening, optionsFor, temporaryDirectory } from "../fixture.ts"

const long = (letter: string) => `"é\n${letter.repeat(knobs.longTextLength)}\uD83D`

/** Gives the log `firstIndex`, and these entries from `from` on. */
const change = (firstIndex: number, from: number, ...values: ReadonlyArray<string>): Write => ({
  _tag: "ChangeLog",
  log: "texts",
  firstIndex,
  endIndex: from + values.length,
  writes: values.map((value, offset) => ({ index: from + offset, value })),
})

const store = ({ storage }: Opened, write: Write) => {
  storage.write([write])
  return storage.sync
}

const entriesOf = ({ storage: { texts } }: Opened, holdsTexts: boolean) =>
  Effect.map(texts?.load(() => holdsTexts) ?? Effect.die("no texts"), ({ logs }) => logs.get("texts")?.entries)

/** A disk whose log holds a short and a long entry, and the text of the long one. */
const withText = Effect.gen(function* () {
  const opened = yield* opening(optionsFor(yield* temporaryDirectory, "new"))
  yield* store(opened, change(0, 0, "short", long("a")))
  const text = (yield* entriesOf(opened, true))?.[1]
  return text instanceof Text.LongText ? { opened, text } : yield* Effect.die("the long entry was read")
})

it.effect("a load leaves long texts on the disk, but only in logs that hold texts", () =>
  Effect.gen(function* () {
    const { opened, text } = yield* withText
    expect([text.read(), text.isOnDisk]).toEqual([long("a"), true])
    const again = yield* entriesOf(opened, true)
    expect(again?.[0]).toBe("short")
    expect(again?.[1]).toBe(text)
    expect(yield* entriesOf(opened, false)).toEqual(["short", long("a")])
  }))

/** Fills the first segment with a cell, and has it freed. */
const clean = (opened: Opened) =>
  Effect.forEach(["b".repeat(2 ** 22), 1, 2], (value) => store(opened, { _tag: "SetCell", cell: "filler", value }))

const endings = {
  replaced: [change(0, 1, long("b"))],
  "cut off, and its index is used again": [change(0, 1), change(0, 1, long("b"))],
  compacted: [change(2, 2)],
}
for (const [how, writes] of Object.entries(endings)) {
  it.effect(`a text keeps its content after its entry is ${how}, and after its segment is given up`, () =>
    Effect.gen(function* () {
      const { opened, text } = yield* withText
      for (const write of writes) yield* store(opened, write)
      expect([text.read(), text.isOnDisk]).toEqual([long("a"), true])
      for (let round = 0; round < 3; round++) yield* clean(opened)
      opened.records.load()
      expect([text.read(), text.isOnDisk, opened.records.segments.oldest]).toEqual([long("a"), true, 4])
    }))
}

it.effect("a text stays on the disk if it has moved to another entry, and if that moves to another segment", () =>
  Effect.gen(function* () {
    const { opened, text } = yield* withText
    yield* store(opened, change(2, 2, text.read()))
    expect([text.read(), text.isOnDisk]).toEqual([long("a"), true])
    opened.storage.texts?.hold("texts", 2, text)
    yield* clean(opened)
    expect(opened.records.segments.oldest).toBe(2)
    expect([text.read(), text.isOnDisk]).toEqual([long("a"), true])
  }))

it.effect("a damaged text is not returned, and the disk fails from then on", () =>
  Effect.gen(function* () {
    const { opened, text } = yield* withText
    alter(opened.files.directory, "aaa", "bbb")
    expect(() => text.read()).toThrow(/"journal-0000000001" is damaged at byte/)
    expect((yield* Effect.flip(store(opened, change(0, 2, "more")))).message).toMatch(/is damaged at byte/)
  }))

it.effect("a text says so if its disk is closed", () =>
  Effect.gen(function* () {
    const { text } = yield* Effect.scoped(withText)
    expect(() => text.read()).toThrow("it is closed; read texts while their node runs")
  }))
