import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { pbft } from "../../../src/protocols/pbft/layer.ts"
import type { Left } from "../../../src/protocols/pbft/messages.ts"
import { Day, ofTwins, Plan } from "../../../src/testing/campaign/mod.ts"
import { a } from "../faults/fixture.ts"

it.effect("A variant of PBFT that skips invalid certificates, and counts their view changes, is not blamed", () =>
  Effect.gen(function* () {
    let skipped = 0
    const lenient = pbft.variant({
      name: "lenient",
      rules: ({ isSound, plan }) => ({
        isSound: (change, context) => isSound({ ...change, prepared: [] }, context),
        *plan(view, changes, context) {
          const cleaned: Array<Left> = []
          for (const change of changes) {
            const isValid = yield* isSound(change, context)
            if (!isValid) skipped++
            cleaned.push(isValid ? change : { ...change, prepared: [] })
          }
          return yield* plan(view, cleaned, context)
        },
      }),
    })
    const fault = { _tag: "Forge", node: a, likelihood: 1, selection: 4 } as const
    const schedule = { faulty: [a], liars: [a], strikes: [{ atMs: 0, forMs: 1500, fault }] }
    for (const seed of [0, 1, 2, 3, 4, 5]) {
      const { verdict } = yield* Day.live(yield* Plan.plan(ofTwins(lenient), seed, { schedule }))
      expect(verdict.violations, `seed ${seed}`).toEqual([])
    }
    expect(skipped).toBeGreaterThan(0)
  }))
