import { setImmediate } from "node:timers/promises"
import { expect, it } from "vitest"
import { Pacer } from "../../../src/network/websocket/Pacer.ts"

/** Lets all microtasks and ticks run. */
const microtasks = () => setImmediate()

/** A pacer on an event loop that the test turns. */
const onLoop = () => {
  const waiting = new Set<() => void>()
  const pacer = new Pacer((task) => {
    waiting.add(task)
    return () => waiting.delete(task)
  })
  /** So many frames arrive in one turn, each with a task. Returns how many of these waited for the end of the turn. */
  const turn = async (frames: number) => {
    let done = 0
    for (let count = 0; count < frames; count++) {
      pacer.noteFrame()
      pacer.defer(() => done++)
      await microtasks()
    }
    const waited = waiting.size
    for (const task of waiting) task()
    waiting.clear()
    expect(done).toBe(frames)
    return waited
  }
  const turns = async (count: number, frames: number) => {
    const waited = []
    while (waited.length < count) waited.push(await turn(frames))
    return waited
  }
  return { pacer, waiting, turns }
}

it("Pacer: once eight frames have come alone, only one in sixteen waits", async () => {
  const { turns } = onLoop()
  expect(await turns(8, 1)).toEqual(Array(8).fill(1))
  expect((await turns(64, 1)).filter((waited) => waited > 0)).toHaveLength(4)
})

it("Pacer: frames that come together all wait, so that they can share a sync", async () => {
  expect(await onLoop().turns(50, 2)).toEqual(Array(50).fill(2))
})

it("Pacer: when many clients follow a lone one, their frames wait from the second turn on", async () => {
  const { turns } = onLoop()
  await turns(1000, 1)
  expect((await turns(10, 32)).slice(1)).toEqual(Array(9).fill(32))
})

it("Pacer: a task that skips the wait runs after the frames that are about to leave", async () => {
  const { pacer, turns } = onLoop()
  await turns(8, 1)
  const order: Array<string> = []
  pacer.noteFrame()
  pacer.defer(() => order.push("task"))
  pacer.defer(() => order.push("cancelled"))()
  queueMicrotask(() => order.push("frame"))
  await microtasks()
  expect(order).toEqual(["frame", "task"])
})

it("Pacer: a fiber that keeps yielding soon waits for the event loop", async () => {
  const { pacer, turns, waiting } = onLoop()
  await turns(8, 1)
  let runs = 0
  const again = () => void (++runs < 1000 && pacer.defer(again))
  pacer.noteFrame()
  pacer.defer(again)
  await microtasks()
  expect([runs, waiting.size]).toEqual([6, 1])
})
