import { describe, expect, it } from "@effect/vitest"
import process from "node:process"
import { onTestFinished, vi } from "vitest"
import { maxBytesIn, maxMemoryBytes } from "../../src/serve/limits.ts"

const mebibyte = 2 ** 20

/** V8 adds its young generation to the flag. */
const youngMebibytes = 96

describe("The memory for data", () => {
  it("matches the manual for each heap", async () => {
    const page = await Deno.readTextFile("docs/limits.md")
    const rows = [...page.matchAll(/^\| (\d+)[^|]*\| (\d+) MiB/gm)].map((
      [, heap, room],
    ) => [Number(heap), Number(room)])
    expect(rows).toHaveLength(4)
    for (const [heap = 0, room] of rows) {
      expect(Math.floor(maxBytesIn((heap + youngMebibytes) * mebibyte) / mebibyte)).toBe(room)
    }
  })

  it("is 0 if the heap is too small even for the program", () => {
    expect(maxBytesIn(100 * mebibyte)).toBe(0)
  })

  it("is known for this process", () => {
    expect(maxMemoryBytes()).toBeGreaterThan(0)
    expect(maxMemoryBytes()).toBeLessThan(Infinity)
  })

  it("follows the limit of a container, and the heap's on a system that reports no limit", () => {
    const limit = vi.spyOn(process, "constrainedMemory")
    onTestFinished(() => limit.mockRestore())
    limit.mockReturnValue(Number.MAX_SAFE_INTEGER)
    const unlimited = maxMemoryBytes()
    limit.mockReturnValue(292 * mebibyte)
    expect(maxMemoryBytes()).toBe(25 * mebibyte)
    limit.mockReturnValue(0)
    expect(maxMemoryBytes()).toBe(unlimited)
  })
})
