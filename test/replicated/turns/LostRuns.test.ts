import { expect, it } from "vitest"
import type { Runnable } from "../../../src/replicated/machine/run/Runnable.ts"
import { Turns } from "../../../src/replicated/replica/turns/Turns.ts"

const ann = { procedure: "Room.Post", actor: "ann", limitMs: 5000 }
const bob = { ...ann, actor: "bob" }

/** The scheduler of a node, after these processes have ended during a run of Ann's. */
const afterLosses = (...origins: ReadonlyArray<string>) => {
  const turns = new Turns({ nowMs: () => 0, after: () => () => {} })
  for (const origin of origins) turns.overruns.lostRuns.begins(origin, ann, 0)
  return turns
}

/** The tries of an endless run, and the defect that ends them early. */
const triesOf = (turns: Turns, run: Runnable, heapShareAt = (_ms: number) => 0) => {
  const tries: Array<number | string> = []
  for (let ms = 250; ms !== tries.at(-1); ms = turns.overruns.allowedMs(run)) {
    turns.ran(run, ms, false)
    tries.push(ms)
    const defect = turns.overruns.noteGrowth(run, ms, heapShareAt(ms))
    if (defect !== undefined) return [...tries, defect.message]
  }
  return tries
}

const doubling = [250, 500, 1000, 2000, 4000, 5000]

it("after one loss, the tries of that run double up to its time limit, and no others", () => {
  expect(triesOf(afterLosses("a"), ann)).toEqual(doubling)
  expect(triesOf(afterLosses("a"), bob)).toEqual([250, 5000])
  expect(triesOf(afterLosses("a"), { ...ann, procedure: "Room.Join" })).toEqual([250, 5000])
})

it("a run that fills the heap late is stopped after one loss, and so is the same run of another actor", () => {
  const turns = afterLosses("a")
  for (const run of [ann, bob]) {
    expect(triesOf(turns, run, (ms) => Math.max(0, ms - 300) / 1500))
      .toEqual([250, 500, 1000, expect.stringContaining("filling the node's memory")])
  }
})

it("after two losses only the lost run is blamed, unless an operator asks for it", () => {
  expect(triesOf(afterLosses("a", "b"), ann)).toEqual([250, expect.stringContaining("its node had ended")])
  expect(triesOf(afterLosses("a", "b"), bob)).toEqual(doubling)
  expect(triesOf(afterLosses("a", "b"), { ...ann, allowance: "full" })).toEqual(doubling)
})

it.for([["its process is heard of", "a", undefined], ["its run ends elsewhere", "b", { ...ann, ms: 900 }]] as const)(
  "a loss is forgotten when %s",
  ([, origin, report]) => {
    const turns = afterLosses("a")
    turns.overruns.lostRuns.hear(origin, report)
    expect(triesOf(turns, ann)).toEqual([250, 5000])
  },
)

it("the next leader goes on with the tries where the last one has stopped", () => {
  const turns = afterLosses("a")
  turns.hear({ ...ann, ms: 1000, nextTryMs: 2000 })
  expect(turns.overruns.allowedMs(ann)).toBe(2000)
})

it("quick runs of a suspect keep their time limit", () => {
  expect(afterLosses("a", "b").overruns.allowedMs(bob)).toBe(5000)
})

it("one loss each of two actors blames neither", () => {
  const turns = afterLosses("a")
  turns.overruns.lostRuns.begins("b", bob, 0)
  expect([triesOf(turns, ann), triesOf(turns, bob)]).toEqual([doubling, doubling])
})
