import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Text from "../../../src/model/Text.ts"
import type { Write } from "../../../src/storage/mod.ts"
import { type Opened, opening, optionsFor, temporaryDirectory } from "./fixture.ts"

const long = (letter: string) => `"é\n${letter.repeat(Text.longLength)}\uD83D`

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

const endings = {
  replaced: [change(0, 1, long("b"))],
  "cut off, and its index is used again": [change(0, 1), change(0, 1, long("b"))],
  "compacted and deleted": [change(2, 2), change(2, 2, "b".repeat(2 ** 20)), change(2, 3, "c")],
}
for (const [how, writes] of Object.entries(endings)) {
  it.effect(`a text keeps its content after its entry is ${how}`, () =>
    Effect.gen(function* () {
      const { opened, text } = yield* withText
      for (const write of writes) yield* store(opened, write)
      expect([text.read(), text.isOnDisk]).toEqual([long("a"), false])
    }))
}

it.effect("a text stays on the disk while its compacted row is there, or if it has moved to another", () =>
  Effect.gen(function* () {
    const { opened, text } = yield* withText
    yield* store(opened, change(2, 2, text.read()))
    expect([text.read(), text.isOnDisk]).toEqual([long("a"), true])
    opened.storage.texts?.hold("texts", 2, text)
    yield* store(opened, change(2, 3, "b".repeat(2 ** 20)))
    yield* store(opened, change(2, 4, "c"))
    expect([text.read(), text.isOnDisk]).toEqual([long("a"), true])
  }))

it.effect("a damaged text is not returned, and the disk fails from then on", () =>
  Effect.gen(function* () {
    const { opened, text } = yield* withText
    opened.db.exec("UPDATE entries_1 SET value = replace(value, 'a', 'b')")
    expect(() => text.read()).toThrow(/damaged at entry 1/)
    expect((yield* Effect.flip(store(opened, change(0, 2, "more")))).message).toMatch(/damaged at entry 1/)
  }))

it.effect("a text says so if its disk is closed", () =>
  Effect.gen(function* () {
    const { text } = yield* Effect.scoped(withText)
    expect(() => text.read()).toThrow("it is closed; read texts while their node runs")
  }))
