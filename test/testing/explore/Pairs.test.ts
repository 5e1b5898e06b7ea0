import { expect, it } from "vitest"
import { Pairs } from "../../../src/testing/explore/Parts.ts"

const indices = Array.from({ length: 70 }, (_, i) => i)

it("Pairs: the value of each pair is remembered until the table is cleared, however many pairs there are", () => {
  const pairs = new Pairs()
  const all = indices.flatMap((first) => indices.map((second) => [first * 1024, second] as const))
  const values = () => all.map(([first, second]) => pairs.get(first, second))
  all.forEach(([first, second], i) => pairs.add(first, second, i))
  expect(values()).toEqual(all.map((_, i) => i))
  expect(pairs.get(1, 0)).toBe(-1)
  pairs.clear()
  expect(values()).toEqual(all.map(() => -1))
})
