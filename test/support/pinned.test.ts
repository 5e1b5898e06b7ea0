import { expect, it } from "@effect/vitest"
import { repinned } from "./pinned.ts"

const text = "one(pinned(1_200))\ntwo(pinned(1_200), pinned(4984), 4984)\n"

it("a new count replaces only the pinned one on its line", () => {
  expect(repinned(text, 2, 1200, 1_234_567)).toBe("one(pinned(1_200))\ntwo(pinned(1_234_567), pinned(4984), 4984)\n")
  expect(repinned(text, 2, 4984, 7)).toBe("one(pinned(1_200))\ntwo(pinned(1_200), pinned(7), 4984)\n")
})

it("a count that is not on its line is not rewritten", () => {
  expect(() => repinned(text, 1, 4984, 7)).toThrow("write 7 by hand")
})
