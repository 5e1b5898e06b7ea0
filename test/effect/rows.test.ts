import { expect, it } from "@effect/vitest"
import { fitting, keyOf } from "../../src/services/stores/rows.ts"

it("the key of a name is no prefix of the key of a longer name", () => {
  expect(keyOf("ab", "c").startsWith(keyOf("a"))).toBe(false)
  expect(keyOf("a", "bc").startsWith(keyOf("a"))).toBe(true)
})

it("an answer takes one row of any length, and further rows while they fit", () => {
  expect(fitting([9e6, 1], (length) => length)).toEqual([9e6])
  expect(fitting([2e6, 2e6, 2e6], (length) => length)).toHaveLength(2)
})
