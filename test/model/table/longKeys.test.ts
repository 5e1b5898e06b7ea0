import { expect, it } from "@effect/vitest"
import { Schema } from "effect"
import { compare, isSame } from "../../../src/model/table/Key.ts"
import { isLongerThan, startOf } from "../../../src/model/table/longKeys.ts"

/** Few parts, so that keys often have the same start. A string is one unit repeated, and then an end. */
const Part = Schema.Union([
  Schema.Literals([1, -1e-300, true]),
  Schema.Tuple([
    Schema.Literals(["a", "\0", "\uffff"]),
    Schema.Literals([0, 2048, 4095, 4096, 9000]),
    Schema.Literals(["", "b", "😀"]),
  ]),
])
const Parts = Schema.Tuple([Part, Part, Part])

const keyOf = (parts: typeof Parts.Type) =>
  parts.map((part) => Array.isArray(part) ? part[0].repeat(part[1]) + part[2] : part) as [string, string, string]

it.prop("a start is short, is not above its key, and keeps the order of keys", [Parts, Parts], (both) => {
  const [low, high] = both.map(keyOf).sort(compare)
  expect(JSON.stringify(startOf(high!)).length).toBeLessThan(6 * 4096 + 64)
  expect(compare(startOf(low!), low!)).toBeLessThanOrEqual(0)
  if (!isSame(startOf(low!), startOf(high!))) expect(compare(low!, startOf(high!))).toBeLessThan(0)
})

it.prop("the quick check of a key's length agrees with its JSON", [Parts], ([parts]) => {
  for (const key of [keyOf(parts), keyOf(parts)[0]]) {
    const { length } = JSON.stringify(key)
    expect([isLongerThan(key, length - 1), isLongerThan(key, length)]).toEqual([true, false])
  }
})
