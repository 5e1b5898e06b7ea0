import { expect, it } from "vitest"
import { LongReads } from "../../../src/replicated/replica/turns/LongReads.ts"
import { Turns } from "../../../src/replicated/replica/turns/Turns.ts"

const read = { procedure: "Report.Sum", actor: "ann", limitMs: 5000 }
const run = { procedure: "Report.Sum", actor: "ann", ms: 4000 }

/** Whether a node asks for its next long read, if another node's request has come while it ran the last one. */
const asksAfter = (rivalHasSeen: string) => {
  const timers = new Map<() => void, number>()
  const after = (ms: number, task: () => void) => (timers.set(task, ms), () => void timers.delete(task))
  const turns = new Turns({ nowMs: () => 0, after })
  turns.costs.note(read, 4000, true)
  let notices = 0
  const node = { after, turns, origin: "a", machine: { isStored: true }, submit: () => void notices++ }
  const reads = new LongReads(node as never)
  reads.mustWait(read)
  reads.hear({ _tag: "Begins", origin: "a", run, id: "a 0" })
  reads.begin(read)
  reads.ended(read, 4000)
  reads.hear({ _tag: "Begins", origin: "b", run, id: "b 1", after: rivalHasSeen })
  for (const [task, ms] of [...timers]) if (ms <= 1000) task()
  const before = notices
  reads.mustWait(read)
  return notices > before
}

it("a node ignores a request that has lost the race with its own", () => {
  expect(asksAfter("b 0")).toBe(true)
})

it("it waits for a node that has asked although it knew of that claim, or both would overlap for ever", () => {
  expect(asksAfter("a 0")).toBe(false)
})

it.each([["ann", 0], ["eve", 1]])("after ann's read and a long write, %s asks at once %i times", (actor, count) => {
  const after = () => () => {}
  const turns = new Turns({ nowMs: () => 0, after })
  let notices = 0
  const node = { after, turns, origin: "a", machine: { isStored: true }, submit: () => void notices++ }
  const reads = new LongReads(node as never)
  turns.costs.note({ ...read, actor }, 4000, true)
  for (const actor of ["bob", "ann"]) reads.hear({ _tag: "Ended", origin: "b", run: { ...run, actor } })
  reads.installed("c", 5000)
  reads.installed("c", undefined)
  reads.mustWait({ ...read, actor })
  expect(notices).toBe(count)
})
