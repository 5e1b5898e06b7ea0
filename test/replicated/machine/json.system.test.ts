/** JSON that is written and read in pieces. */
import { Effect, Random, type Schema } from "effect"
import { expect, it } from "vitest"
import { cut } from "../../../src/internal/cut.ts"
import * as JsonLength from "../../../src/model/JsonLength.ts"
import { piecesOf, read, stepsOf } from "../../../src/replicated/machine/snapshot/json.ts"
import { finish } from "../../../src/replicated/machine/snapshot/Work.ts"

/** Texts that are hard to cut, or whose end is hard to find. */
const texts = [
  "",
  "a",
  "é",
  "漢",
  "😀",
  "a😀",
  '"',
  "\\",
  '\\"',
  "\\\\",
  "[",
  "]}",
  ",",
  "\u0001",
  "\ud800",
  "\udc00x",
  "__proto__",
]

const draw = (most: number) => Random.nextIntBetween(0, most, { halfOpen: true })

const anyText: Effect.Effect<string> = Effect.gen(function* () {
  let text = ""
  for (let left = yield* draw(5); left > 0; left--) {
    text += (texts[yield* draw(texts.length)] ?? "").repeat(1 + (yield* draw(40)))
  }
  return text
})

const anyJson = (depth: number): Effect.Effect<unknown> =>
  Effect.gen(function* () {
    const kind = yield* draw(depth === 0 ? 4 : 8)
    if (kind === 0) return null
    if (kind === 1) return (yield* draw(2)) === 0
    if (kind === 2) return (yield* Random.next) * 10 ** ((yield* draw(40)) - 20)
    if (kind === 3) return yield* anyText
    const items = yield* Effect.all(
      Array.from({ length: yield* draw(kind === 4 ? 60 : 6) }, () => anyJson(kind === 4 ? 0 : depth - 1)),
    )
    if (kind < 6) return items
    const names = yield* Effect.all(items.map(() => anyText))
    return Object.fromEntries(items.map((item, index) => [names[index] ?? "", item]))
  })

const seeds = Array.from({ length: 300 }, (_, seed) => seed)

it("JSON: the parts join to the output of JSON.stringify, cut no character, and read back as JSON.parse does", () => {
  for (const seed of seeds) {
    const json = Effect.runSync(Random.withSeed(anyJson(6), seed))
    const text = JSON.stringify(json)
    for (const partLength of [7, 100, 65_536]) {
      const parts = Array.from(cut(piecesOf(json), partLength))
      expect(parts.join(""), `seed ${seed}`).toBe(text)
      expect(parts.every((part) => part.length <= partLength && part.isWellFormed()), `seed ${seed}`).toBe(true)
      for (const window of [8, 1000]) expect(JSON.stringify(finish(read(parts, window))), `seed ${seed}`).toBe(text)
    }
  }
})

it("JSON: undefined is left out or written as null, as JSON.stringify does", () => {
  const json = { a: undefined, b: [undefined, 1], c: { d: undefined }, e: Array.from({ length: 40 }, () => undefined) }
  expect(Array.from(piecesOf(json)).join("")).toBe(JSON.stringify(json))
})

it("JSON: what only looks like the border of two rows does not cut a list", () => {
  const rows = [{ text: "},{" }, { inner: [{}, {}] }, {}, { a: 1 }, [{}, {}]]
  for (const [first, last] of rows.flatMap((first) => rows.map((last) => [first, last]))) {
    const text = JSON.stringify({ rows: [first, first, last, first], after: [[{}], [{}, {}]] })
    for (let window = 8; window < text.length; window++) {
      expect(JSON.stringify(finish(read([...text], window)))).toBe(text)
    }
  }
})

it("JSON: steps join to the output of JSON.stringify, and none is much longer than asked for", () => {
  // A field's name is not cut, and a unit may take six characters.
  const longestName = 6 * 4 * 40 * "__proto__".length
  for (const seed of seeds) {
    const json = Effect.runSync(Random.withSeed(anyJson(6), seed)) as Schema.Json
    expect(JsonLength.leftAfter(json, 2 ** 30)).toBe(2 ** 30 - JsonLength.of(json))
    for (const length of [2, 100, 65_536]) {
      const steps = Array.from(stepsOf(json, length))
      expect(steps.join(""), `seed ${seed}`).toBe(JSON.stringify(json))
      expect(Math.max(...steps.map((step) => step.length))).toBeLessThanOrEqual(Math.max(6 * length, longestName))
    }
  }
})

it("JSON: steps cut a long text or list wherever it is", () => {
  const json = { a: [[{ text: "x".repeat(100_000) }], { numbers: Array.from({ length: 50_000 }, (_, at) => at) }] }
  const steps = Array.from(stepsOf(json, 1000))
  expect(steps.join("")).toBe(JSON.stringify(json))
  expect(Math.max(...steps.map((step) => step.length))).toBeLessThanOrEqual(6000)
  expect(steps.length).toBeLessThan(1000)
})
