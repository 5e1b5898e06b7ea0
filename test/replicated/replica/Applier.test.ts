import { expect } from "@effect/vitest"
import { Effect } from "effect"
import { InvariantViolation } from "../../../src/internal/invariant.ts"
import * as Slot from "../../../src/model/Slot.ts"
import { replicaOn, world } from "../fixture.ts"

for (const [fault, second] of [["skips", 2], ["repeats", 0]] as const) {
  world(`a replica stops if its log ${fault} a slot`, (log) =>
    Effect.gen(function* () {
      const replica = yield* replicaOn({
        ...log,
        follow: (_from, take) =>
          Effect.suspend(() => {
            for (const slot of [0, second]) take({ slot: Slot.Slot.make(slot), commands: [] })
            return Effect.never
          }),
      })
      const defect = yield* Effect.catchDefect(replica.failure, Effect.succeed)
      expect(defect).toEqual(new InvariantViolation(`the log has delivered slot ${second} in place of 1`))
    }))
}
