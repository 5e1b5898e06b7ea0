import { describe, expect, it } from "@effect/vitest"
import { Effect, Random, Result } from "effect"
import * as JsonText from "../../src/model/JsonText.ts"

const filler = "x".repeat(JsonText.minLength)

/** The JSON that a value's commands carry, in order. */
const carriedBy = (value: unknown) => JsonText.stringifyMarked(value)?.split("\t").filter((_, at) => at % 2 === 1)

/** Draws values and texts from a seed. */
const drawing = (seed: number) => {
  const random = Effect.runSync(Random.withSeed(Random.Random, seed))
  const below = (count: number) => Math.floor(random.nextDoubleUnsafe() * count)
  const oneOf = <A>(all: ReadonlyArray<A>) => all[below(all.length)] as A
  const some = <A>(most: number, draw: () => A) => Array.from({ length: below(most + 1) }, draw)
  const text = () =>
    some(3, () => oneOf(["a", "1", '"', "\\", "\t", "\n", "\0", "\\u0000", "\ud800", "\udc00", "é", "中", "]"])).join(
      "",
    )
  const name = () => oneOf([text(), "0", "7", "__proto__", "commands"])
  const value = (depth: number): unknown =>
    oneOf<() => unknown>([
      text,
      () => oneOf([null, true, -1.5, undefined]),
      () => JsonText.carrying([text(), filler, text()]),
      () => depth === 0 ? [] : some(3, () => value(depth - 1)),
      () => Object.fromEntries(depth === 0 ? [] : some(3, () => [name(), value(depth - 1)])),
    ])()
  return { below, oneOf, some, value }
}

describe("JsonText", () => {
  it("reads a command once, however often it is sent and stored, until it is released", () => {
    let reads = 0
    const command = JsonText.carrying(Object.defineProperty([""], 0, { get: () => (reads++, filler) }))
    reads = 0
    JsonText.stringifyMarked({ _tag: "Inner", message: { entries: [{ commands: [1, command] }] } })
    JsonText.stringify({ ballot: { round: 1 }, commands: [command] })
    expect(reads).toBe(1)
    JsonText.release(Object.freeze(command))
    expect(carriedBy(command)).toEqual([])
  })

  it("leaves a command a plain list", () => {
    const command = JsonText.carrying([filler])
    expect(command).toStrictEqual([filler])
    expect(Reflect.ownKeys(command)).toEqual(["0", "length"])
  })

  it("writes what JSON.stringify writes, whatever surrounds the command", () => {
    const command = JsonText.carrying([filler])
    const others = [undefined, null, NaN, '"', () => 1, new Date(0), [], {}, [undefined], { a: undefined }, command]
    const frames: Array<(a: unknown, b: unknown) => unknown> = [
      (a, b) => [a, b],
      (a, b) => [a, , b],
      (a, b) => ({ '"': a, 1: b }),
      (a, b) => Object.assign(Object.create(null), { b, a }),
      (a, b) => ({ a, toJSON: () => [b] }),
    ]
    for (const outer of frames) {
      for (const inner of frames) {
        for (const other of others) {
          for (const value of [outer(inner(command, other), other), outer(other, inner(other, command))]) {
            expect(JsonText.stringify(value)).toBe(JSON.stringify(value))
          }
        }
      }
    }
  })

  it("agrees with JSON on drawn values, whether the sender or the receiver knows only JSON", () => {
    let carried = 0
    for (let seed = 0; seed < 150; seed++) {
      const { some, value } = drawing(seed)
      const message = some(3, () => value(3))
      const [plain, marked] = [JSON.stringify(message), `${JsonText.stringifyMarked(message)}`]
      expect(marked.replaceAll("\t", ""), `seed ${seed}`).toBe(plain)
      for (const received of [JSON.parse(marked), JsonText.parse(plain), JsonText.parse(marked)]) {
        expect(JSON.stringify(received), `seed ${seed}`).toBe(plain)
        expect(JsonText.stringify(received), `seed ${seed}`).toBe(plain)
        if (JsonText.stringifyMarked(received) !== plain) carried++
      }
    }
    expect(carried).toBeGreaterThan(30)
  })

  it("parses and refuses what JSON.parse does, wherever a text has tabs", () => {
    const frames = ['{"a":\t["x"]\t,"b":[\t["y"]\t,"z"]}', '[\t["x"]\t,"\\u00001",{"a":\t[]\t,"a":1}]', '"a\\"[1]"']
    const insertions = ["\t", "\t", "\t\t", '\t["x"]\t', '\t"k"\t:1,', '"', "\\", ",", "\n", '"\\u00003",', ""]
    const accepted = new Set<string>()
    const { below, oneOf, some } = drawing(0)
    for (let round = 0; round < 3000; round++) {
      const text = some(3, () => oneOf(insertions)).reduce((text, inserted) => {
        const at = below(text.length + 1)
        return text.slice(0, at) + inserted + text.slice(at + below(2))
      }, oneOf(frames))
      const outcomeOf = (parse: (text: string) => unknown) => Result.getOrUndefined(Result.try(() => parse(text)))
      const [expected, actual] = [outcomeOf(JSON.parse), outcomeOf(JsonText.parse)]
      expect(actual, JSON.stringify(text)).toEqual(expected)
      if (expected === undefined) continue
      accepted.add(text)
      const stored = `${JsonText.stringify(actual)}`
      expect([stored.includes("\n"), JSON.parse(stored)], JSON.stringify(text)).toEqual([false, expected])
    }
    expect(accepted.size).toBeGreaterThan(50)
  })

  it("keeps a received text as it is, unless a journal must not copy it", () => {
    const keptOf = (text: string) => carriedBy(JsonText.parse(`{"commands":[\t${text}\t]}`))
    expect(keptOf('["\\u0061", "b"]')).toEqual(['["\\u0061", "b"]'])
    for (const unfit of ['["a",\n"b"]', `["a",${" ".repeat(100)}"b"]`, "[1e999]", '{"a":"b"}']) {
      expect(keptOf(unfit), unfit).toEqual([])
    }
  })
})
