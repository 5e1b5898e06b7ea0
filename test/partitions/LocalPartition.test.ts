import { expect, it } from "@effect/vitest"
import { Effect, Scheduler, Stream } from "effect"
import { LocalPartition } from "../../src/partitions/node/LocalPartition.ts"
import { SplitScript } from "../slips/support/SplitScript.ts"

it.effect("a reader gets a change, at whichever step of its subscription that comes", () =>
  Effect.gen(function* () {
    const { machine } = new SplitScript().source["bench"]
    for (let steps = 0; steps < 60; steps++) {
      const local = new LocalPartition(machine, { onRangeChange: () => {}, onChecked: () => {} })
      let seen: unknown
      const read = Stream.runForEach(local.changes, (ownership) => Effect.sync(() => seen = ownership))
      yield* Effect.forkChild(Effect.provideService(read, Scheduler.MaxOpsBeforeYield, 3))
      yield* Effect.replicateEffect(Effect.yieldNow, steps)
      local.admit()
      yield* Effect.replicateEffect(Effect.yieldNow, 200)
      expect(seen === local.ownership, `after ${steps} steps`).toBe(true)
    }
  }))
