import { describe, expect, it } from "@effect/vitest"
import { mostBytes, mostBytesIn } from "../../src/serve/memory.ts"

const mebibyte = 2 ** 20

/** V8 adds its young generation to the flag. */
const youngMebibytes = 96

describe("The memory for data", () => {
  it("matches the manual for each heap", async () => {
    const page = await Deno.readTextFile("docs/capacity.md")
    const rows = [...page.matchAll(/^\| (\d+)[^|]*\| (\d+) MiB/gm)].map((
      [, heap, room],
    ) => [Number(heap), Number(room)])
    expect(rows).toHaveLength(4)
    for (const [heap = 0, room] of rows) {
      expect(Math.floor(mostBytesIn((heap + youngMebibytes) * mebibyte) / mebibyte)).toBe(room)
    }
  })

  it("is 0 if the heap is too small even for the program", () => {
    expect(mostBytesIn(100 * mebibyte)).toBe(0)
  })

  it("is known for this process", () => {
    expect(mostBytes()).toBeGreaterThan(0)
    expect(mostBytes()).toBeLessThan(Infinity)
  })
})
