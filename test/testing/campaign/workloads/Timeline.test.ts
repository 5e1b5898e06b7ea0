import { describe, expect, it } from "vitest"
import { type Specification, Timeline } from "../../../../src/testing/builtin/workloads/Timeline.ts"

/** A call adds its amount, and returns the sum before it. */
const sum: Specification<number, number, number> = {
  initial: 0,
  step: (state, amount) => [state, amount === 0 ? [] : [amount]],
  apply: (state, amount) => state + amount,
  isDue: () => false,
  topicOf: (amount) => amount % 2 === 0 ? "even" : "odd",
  committed: (output) => output,
}

const timelineOf = (...amounts: ReadonlyArray<number>) => {
  const timeline = new Timeline(sum)
  amounts.forEach((one, at) => timeline.delivered({ topics: undefined, from: at + 1, index: at + 1, changes: [one] }))
  return timeline
}

/** Judges calls that come one after another. */
const judged = (changes: ReadonlyArray<number>, ...calls: ReadonlyArray<[number, number | "unknown" | "failed"]>) => {
  const timeline = timelineOf(...changes)
  for (const [amount, heard] of calls) {
    const operation = timeline.begin("call", [amount])
    if (typeof heard === "number") operation.outputs.push(heard)
    timeline.note(operation, typeof heard === "number" ? "committed" : heard)
  }
  return [...timeline.wrongOperations()].join()
}

describe("a timeline", () => {
  it("lets a call with an unknown outcome take effect late, or never", () => {
    expect(judged([2, 1], [1, "unknown"], [5, "unknown"], [2, 0], [0, 3])).toBe("")
  })

  it("leaves a change to a later call, if an earlier one has the same answer without it", () => {
    // Each call fills the sum up to 1. Only the call 1 tells whether it had to.
    const filling: typeof sum = { ...sum, step: (state, call) => [call === 1 ? state : null, state === 0 ? [1] : []] }
    for (const calls of [[0], [0, 1]]) {
      const timeline = new Timeline(filling)
      timeline.delivered({ topics: undefined, from: 1, index: 1, changes: [1] })
      const begun = calls.map((call) => ({ ...timeline.begin("call", [call]), outputs: [call === 1 ? 0 : null] }))
      for (const operation of begun) timeline.note(operation, "committed")
      expect([...timeline.wrongOperations()]).toEqual([])
    }
  })

  it("finds a stale read, a lost write and a wrong answer", () => {
    expect(judged([1], [1, 0], [0, 0])).toContain("no state from change 1 on")
    expect(judged([], [1, 0])).toContain("no state from change 0 on")
    expect(judged([1, 2], [1, 0], [2, 0])).toContain("no state from change 1 on")
  })

  it("finds a call that takes effect twice, or although it has failed", () => {
    expect(judged([1, 1], [1, "unknown"])).toContain("no call explains change 2")
    expect(judged([1], [1, "failed"])).toContain("no call explains change 1")
  })

  it("finds a watch that skips or repeats a change of its topic", () => {
    const wrong = (from: number) => {
      const timeline = timelineOf(1, 2, 3)
      timeline.delivered({ topics: "odd", from, index: 3, changes: [3] })
      return [...timeline.wrongDeliveries()].length
    }
    expect([1, 2, 3, 4].map(wrong)).toEqual([1, 0, 0, 1])
  })
})
