import { expect, it } from "vitest"
import { States } from "../../../src/testing/explore/Search.ts"

it("States: each row keeps its id and its first parent, over several pages", () => {
  const states = new States(2)
  const ids = Array.from({ length: 40_000 }, (_, id) => id)
  const rowOf = (id: number) => Int32Array.of(id % 7, id >> 1)
  expect(ids.filter((id) => states.intern(rowOf(id), id - 1) !== id)).toEqual([])
  expect(ids.filter((id) => states.intern(rowOf(id), 0) !== id || states.parent(id) !== id - 1)).toEqual([])
  expect(states.row(39_999)).toEqual(rowOf(39_999))
})

it("States: rows with the same hash stay apart", () => {
  const states = new States(2)
  // The hash multiplies the first integer by this constant, and adds the second.
  expect([states.intern(Int32Array.of(1, 0), 0), states.intern(Int32Array.of(0, 0x9e3779b1), 0)]).toEqual([0, 1])
})
