import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import type { WebSocket } from "ws"
import { randomMask, textFrame } from "../../../src/network/websocket/Connection.ts"
import { ends } from "./ends.ts"

/** The next text that comes, and whether it came as text. */
const heard = (socket: WebSocket) =>
  Effect.callback<readonly [text: string, isBinary: boolean]>((resume) => {
    socket.once("message", (data: { toString(): string }, isBinary) =>
      resume(Effect.succeed([data.toString(), isBinary])))
    socket.once("error", (error) =>
      resume(Effect.die(error)))
  })

// The lengths around which a frame's head changes its form, in bytes of UTF-8.
for (const bytes of [0, 1, 125, 126, 65_535, 65_536, 3_000_000]) {
  for (const [side, other] of [["connecting", "accepting"], ["accepting", "connecting"]] as const) {
    it.effect(`textFrame: ws reads a text of ${bytes} bytes from the ${side} side (RFC 6455, section 5.2)`, () =>
      Effect.gen(function* () {
        const all = yield* ends
        const text = "é".repeat(bytes >> 1) + "e".repeat(bytes & 1)
        all[side].stream.write(textFrame(text, side))
        all[side].stream.write(textFrame("the next", side))
        const [received, isBinary] = yield* heard(all[other].socket)
        expect(received === text).toBe(true)
        expect(isBinary).toBe(false)
        expect(yield* heard(all[other].socket)).toEqual(["the next", false])
      }))
  }
}

it.effect("textFrame: a lone surrogate is sent as U+FFFD, and the length fits (Unicode 3.9)", () =>
  Effect.gen(function* () {
    const { accepting, connecting } = yield* ends
    connecting.stream.write(textFrame("\uD83D and \uDE00, \u{1F600}", "connecting"))
    expect(yield* heard(accepting.socket)).toEqual(["\uFFFD and \uFFFD, \u{1F600}", false])
  }))

it.effect("textFrame: ws reads masked texts of any length, and masks do not repeat (RFC 6455, section 5.3)", () =>
  Effect.gen(function* () {
    const { accepting, connecting } = yield* ends
    for (const length of [0, 1, 2, 3, 4, 5, 127, 65_538]) {
      const text = "abcdefg".repeat(length).slice(0, length)
      connecting.stream.write(textFrame(text, "connecting", length, 0x89abcdef | 0))
      expect(yield* heard(accepting.socket)).toEqual([text, false])
    }
    expect([...textFrame("\0\0", "connecting", 2, 0x04030201)]).toEqual([0x81, 0x82, 1, 2, 3, 4, 1, 2])
    expect(new Set(Array.from({ length: 3000 }, randomMask)).size).toBeGreaterThan(2990)
  }))
