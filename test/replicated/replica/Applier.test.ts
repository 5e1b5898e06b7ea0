import { expect, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { InvariantViolation } from "../../../src/internal/invariant.ts"
import * as Slot from "../../../src/model/Slot.ts"
import { Applier } from "../../../src/replicated/replica/Applier.ts"
import { Checkpoints } from "../../../src/replicated/replica/peers/divergence.ts"
import { Bench } from "../Bench.ts"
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

it.effect("a replica whose disk fails within a slot reports no digests of that half, so it does not seem to differ", () =>
  Effect.gen(function* () {
    const bench = new Bench()
    const checkpoints = new Checkpoints(bench.machine)
    let before = checkpoints.latest
    const apply = (command: string) => {
      bench.apply()
      if (command === "fails") throw new Error("a row cannot be read")
      return 1
    }
    const follow = (_: number, take: (decided: unknown) => boolean) =>
      Effect.sync(() => {
        take({ slot: 0, commands: ["works"] })
        before = checkpoints.latest
        take({ slot: 1, commands: ["fails"] })
      })
    const log = { status: Effect.succeed({ decided: 2 }), follow }
    const applier = new Applier({ log, checkpoints, engine: { apply }, onProgress() {} } as never)
    expect(Exit.hasDies(yield* Effect.exit(applier.run))).toBe(true)
    expect([before.at(-1)?.end, checkpoints.latest]).toEqual([1, []])
  }))
