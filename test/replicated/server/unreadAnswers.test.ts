/** Which connections close when unread answers fill the memory. */
import { expect, it } from "vitest"
import { Unread } from "../../../src/replicated/server/OpenSockets.ts"

const MiB = 2 ** 20

it("Unread: if all answers together are too long, the connections without progress for longest close first", () => {
  const unread = new Unread<string>()
  expect(["a", "b", "c"].map((reader) => unread.note(reader, 20 * MiB))).toEqual([[], [], []])
  // It keeps reading.
  expect(unread.note("a", 19 * MiB)).toEqual([])
  expect(unread.note("d", 10 * MiB)).toEqual(["b"])
  unread.note("b", 0)
  expect(unread.note("d", 15 * MiB)).toEqual([])
  expect(unread.note("e", 50 * MiB)).toEqual(["c", "a", "d"])
})

it("Unread: a single answer may have any length", () => {
  expect(new Unread<string>().note("a", 100 * MiB)).toEqual([])
})
