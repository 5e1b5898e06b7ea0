/** An attempt to mutate a frozen value throws an exception at that very place. */
import { Chunk, DateTime, HashMap, Option, Schema } from "effect"
import { describe, expect, it } from "vitest"
import * as Log from "../../../src/model/Log.ts"
import { freeze, isChangeInPlace } from "../../../src/model/storable/freeze.ts"

class Account extends Schema.Class<Account>("Account")({ balance: Schema.Int }) {}

const values = () => ({
  count: 1,
  list: [3, 1, 2],
  record: { a: { b: 1 } },
  map: new Map([["a", { b: 1 }]]),
  set: new Set([1]),
  date: new Date(0),
  account: new Account({ balance: 1 }),
  option: Option.some({ b: 1 }),
  hashMap: HashMap.make(["a", { b: 1 }]),
  chunk: Chunk.make({ b: 1 }),
  log: Log.fromIterable([{ b: 1 }]),
})
type Values = ReturnType<typeof values>

const changes: ReadonlyArray<(all: Values) => unknown> = [
  (all) => all.count++,
  (all) => Object.assign(all, { count: 2 }),
  (all) => Object.defineProperty(all, "other", { value: 1 }),
  (all) => all.list.push(4),
  (all) => all.list.pop(),
  (all) => all.list.unshift(4),
  (all) => all.list.splice(1, 1),
  (all) => all.list.sort(),
  (all) => all.list.reverse(),
  (all) => all.list[0] = 9,
  (all) => all.list.length = 0,
  (all) => all.record.a.b = 2,
  (all) => delete (all.record as Partial<Values["record"]>).a,
  (all) => all.map.set("b", { b: 2 }),
  (all) => all.map.delete("a"),
  (all) => all.map.get("a")!.b = 2,
  (all) => all.set.add(2),
  (all) => all.set.clear(),
  (all) => all.date.setFullYear(1999),
  (all) => (all.account as { balance: number }).balance = 2,
  (all) => Option.getOrThrow(all.option).b = 2,
  (all) => HashMap.getUnsafe(all.hashMap, "a").b = 2,
  (all) => Chunk.getUnsafe(all.chunk, 0).b = 2,
  (all) => Log.get(all.log, 0)!.b = 2,
]

const thrownBy = (use: () => unknown): unknown => {
  try {
    use()
  } catch (error) {
    return error
  }
}

describe("freeze", () => {
  it.each(changes.map((change) => [String(change), change] as const))("refuses %s", (_, change) => {
    const error = thrownBy(() => change(freeze(values()) as Values))
    expect(error).toBeInstanceOf(TypeError)
    expect(isChangeInPlace(error)).toBe(true)
    expect(thrownBy(() => change(values()))).toBeUndefined()
  })

  it("a frozen value can be read and copied, and the copy changed", () => {
    const all = freeze(values()) as Values
    expect(all).toEqual(values())
    const copy = { ...all, list: [...all.list], map: new Map(all.map), date: new Date(all.date) }
    copy.list.sort()
    copy.map.set("b", { b: 2 })
    copy.date.setTime(1)
    expect([copy.list, copy.map.size, copy.date.getTime()]).toEqual([[1, 2, 3], 2, 1])
    expect(all).toEqual(values())
  })

  it("instances of other classes can still cache results", () => {
    const now = freeze(DateTime.makeUnsafe("2026-01-02")) as DateTime.Utc
    expect(DateTime.getPartUtc(now, "day")).toBe(2)
  })

  it("other exceptions are not taken for mutations", () => {
    const others = [() => (undefined as unknown as { a: 1 }).a, () => new Map().get(1).a, () => JSON.parse("{")]
    for (const use of others) expect(isChangeInPlace(thrownBy(use))).toBe(false)
  })
})
