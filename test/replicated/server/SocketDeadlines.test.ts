/** How long a connection may keep a node waiting. */
import { expect, it } from "vitest"
import { SocketDeadlines } from "../../../src/replicated/server/OpenSockets.ts"
import { HandClock } from "./HandClock.ts"

const patient = (shortestMs = 5000) => {
  const clock = new HandClock()
  const missed: Array<string> = []
  const deadlines = new SocketDeadlines<{ readonly name: string }>(clock.nowMs, clock.after, shortestMs)
  const set = (name: string, ms: number) => {
    const whom = { name }
    deadlines.set(whom, ms, () => missed.push(name))
    return whom
  }
  return { clock, deadlines, missed, set }
}

it("Deadlines: a connection that stays silent misses its deadline, once", () => {
  const { clock, deadlines, missed, set } = patient()
  const [early] = [set("early", 5000), set("late", 5000)]
  clock.pass(5000)
  expect(missed).toEqual([])
  deadlines.clear(early)
  clock.pass(2000)
  expect(missed).toEqual(["late"])
  clock.pass(60_000)
  expect(missed).toEqual(["late"])
})

it("Deadlines: a new deadline replaces the one before", () => {
  const { clock, deadlines, missed, set } = patient()
  const whom = set("first", 5000)
  clock.pass(4000)
  deadlines.set(whom, 5000, () => missed.push("second"))
  clock.pass(5000)
  expect(missed).toEqual([])
  clock.pass(2000)
  expect(missed).toEqual(["second"])
})

it.each([0, 900, 4300, 4999, 5990])(
  "Deadlines: a node that was stopped after %i ms first reads what has arrived when it resumes",
  (beforeMs) => {
    const { clock, deadlines, missed, set } = patient()
    const whom = set("patient", 5000)
    clock.pass(beforeMs)
    clock.stop(3_600_000)
    clock.pass(10)
    expect(missed).toEqual([])
    deadlines.clear(whom)
    clock.pass(60_000)
    expect(missed).toEqual([])
  },
)

it("Deadlines: a busy node blames nobody until it has time to read", () => {
  const { clock, missed, set } = patient()
  set("silent", 5000)
  for (let turn = 0; turn < 100; turn++) {
    clock.stop(2000)
    clock.pass(1)
  }
  expect(missed).toEqual([])
  clock.pass(7000)
  expect(missed).toEqual(["silent"])
})
