import { Buffer } from "node:buffer"
import { expect, it } from "vitest"
import { decodeFrames, encodeFrame, textOf } from "../../../../src/storage/sqlite/Segments.ts"

const frameOf = (segment: number, syncs: number, previous: number, text: string) => {
  const frame = encodeFrame(segment, { syncs, previous, oldest: 1 }, text)
  return { ...frame, bytes: Buffer.from(frame.bytes) }
}
const textsIn = (segment: number, ...frames: ReadonlyArray<{ bytes: Buffer }>) =>
  decodeFrames(segment, Buffer.concat(frames.map(({ bytes }) => bytes))).map(textOf)

const first = frameOf(3, 2 ** 40, 0, "naïve 😀")
const second = frameOf(3, 2 ** 40 + 1, first.checksum, "")

it("frames give back their texts, of any length", () => {
  expect(textsIn(3, first, second, { bytes: Buffer.alloc(100) })).toEqual(["naïve 😀", ""])
  for (const length of [699_050, 699_051, 2 ** 21]) {
    expect(textsIn(1, frameOf(1, 0, 0, "語".repeat(length)))[0]?.length).toBe(length)
  }
})

it("a frame does not count if any bit is wrong, or any byte is missing", () => {
  for (let bit = 0; bit < 8 * first.bytes.length; bit++) {
    const bytes = Buffer.from(first.bytes.map((byte, at) => at === bit >> 3 ? byte ^ 1 << bit % 8 : byte))
    expect(textsIn(3, { bytes }, second)).toEqual([])
    expect(textsIn(3, { bytes: first.bytes.subarray(0, bit >> 3) })).toEqual([])
  }
})

it("frames from an earlier use of the file do not count", () => expect(textsIn(4, first, second)).toEqual([]))

it("a frame does not count behind another predecessor of the same number", () =>
  expect(textsIn(3, frameOf(3, 2 ** 40, 0, "other"), second)).toEqual(["other"]))
