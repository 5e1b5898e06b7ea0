import { expect, it } from "vitest"
import type { Place } from "../../../src/network/websocket/Connection.ts"
import { FrameWriter } from "../../../src/replicated/server/FrameWriter.ts"
import { HandClock } from "./HandClock.ts"

/** A writer on a socket that takes its frames only when it is told to. "…" marks where a message goes on. */
const make = () => {
  const clock = new HandClock()
  const frames: Array<string> = []
  const callbacks: Array<(() => void) | undefined> = []
  const sendFragment = (text: string, { isFirst, isLast }: Place, onSent?: () => void) => {
    frames.push(`${isFirst ? "" : "…"}${text}${isLast ? "" : "…"}`)
    callbacks.push(onSent)
  }
  const send = (text: string, onSent?: () => void) => sendFragment(text, { isFirst: true, isLast: true }, onSent)
  const writer = new FrameWriter({ send, sendFragment, unsentBytes: 0 }, clock.after)
  const read = () => {
    for (const callback of callbacks.splice(0)) callback?.()
    clock.pass(1)
  }
  return { clock, frames, read, writer }
}

it("FrameWriter: each fragment waits for the socket, and later messages wait for the last", () => {
  const { clock, frames, read, writer } = make()
  const sent: Array<string> = []
  writer.send("before")
  writer.sendInPieces(["a", "é", "c"], () => sent.push("long"), 4)
  writer.send("after", () => sent.push("after"))
  clock.pass(1000)
  expect([frames, writer.unsentBytes]).toEqual([["before", "a…"], 8])
  read()
  read()
  expect([frames, sent, writer.unsentBytes]).toEqual([["before", "a…", "…é…", "…c", "after"], [], 0])
  read()
  writer.send("next")
  expect([frames.at(-1), sent]).toEqual(["next", ["long", "after"]])
})

it("FrameWriter: two long messages do not mix", () => {
  const { frames, read, writer } = make()
  writer.sendInPieces(["a", "b"], () => {}, 2)
  writer.sendInPieces(["c", "d"], () => {}, 2)
  for (let turn = 0; turn < 4; turn++) read()
  expect(frames).toEqual(["a…", "…b", "c…", "…d"])
})

it("FrameWriter: once it is closed, it keeps and writes nothing", () => {
  const { frames, read, writer } = make()
  writer.sendInPieces(["a", "b"], () => {}, 2)
  read()
  writer.close()
  read()
  expect([frames, writer.unsentBytes]).toEqual([["a…"], 0])
})
