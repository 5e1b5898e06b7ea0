import { expect, it } from "vitest"
import { Deadlines } from "../../../src/internal/time/Deadlines.ts"
import { Hand } from "./Hand.ts"

it("each key expires at its time, and those that are due together expire together", () => {
  const watch = new Hand()
  const expired: Array<string> = []
  const deadlines = new Deadlines<string>(100, watch, (keys) => expired.push(`${keys} at ${watch.nowMs()}`))
  for (const key of ["a", "b", "c"]) deadlines.start(key)
  watch.passTo(30)
  deadlines.start("a")
  deadlines.stop("c")
  deadlines.start("d")
  watch.passTo(1000)
  expect(expired).toEqual(["b at 100", "a,d at 130"])
  expect([watch.timers, watch.most]).toEqual([2, 1])
})

it("deadlines that are stopped together do not expire, and later ones do", () => {
  const watch = new Hand()
  const expired: Array<string> = []
  const deadlines = new Deadlines<string>(100, watch, (keys) => expired.push(...keys))
  for (const key of ["a", "b"]) deadlines.start(key)
  expect(deadlines.stopAll()).toEqual(["a", "b"])
  watch.passTo(50)
  deadlines.start("c")
  watch.passTo(1000)
  expect(expired).toEqual(["c"])
})

it("a timer that fires slightly early by the clock is set again, by a whole millisecond", () => {
  const delays: Array<number> = []
  let ring = () => {}
  let nowMs = 0
  const ends: Array<string> = []
  const after = (delayMs: number, callback: () => void) => {
    delays.push(delayMs)
    ring = callback
    return () => {}
  }
  const deadlines = new Deadlines<string>(100, { after, nowMs: () => nowMs }, (keys) => ends.push(...keys))
  deadlines.start("key")
  nowMs = 99.99
  ring()
  expect([delays, ends]).toEqual([[100, 1], []])
  nowMs = 101
  ring()
  expect(ends).toEqual(["key"])
})

it("a fraction that a sum has rounded up does not delay the next deadline by a millisecond", () => {
  const delays: Array<number> = []
  let [ring, nowMs] = [() => {}, 1735.455944]
  const after = (delayMs: number, callback: () => void) => {
    delays.push(delayMs)
    ring = callback
    return () => {}
  }
  const deadlines = new Deadlines<string>(1000, { after, nowMs: () => nowMs }, () => {})
  deadlines.start("first")
  nowMs = 2035.455944 + 1e-12
  deadlines.start("second")
  nowMs = 2735.455944
  ring()
  expect(delays).toEqual([1000, 300])
})
