import { Effect } from "effect"
import { expect, it } from "vitest"
import { live } from "../../../../src/testing/campaign/Day.ts"
import {
  bank,
  deploys,
  election,
  keyValue,
  lockServer,
  multicast,
  onProtocol,
} from "../../../../src/testing/campaign/mod.ts"
import { plan } from "../../../../src/testing/campaign/Plan.ts"
import { mencius } from "../../../../src/variants/mod.ts"

it.for([keyValue(), lockServer(), election(), multicast(), bank(), onProtocol(bank(), mencius), deploys()])(
  "small days of $name raise no alarm",
  async (subject) => {
    for (const seed of [0, 1, 2]) {
      const { verdict } = await Effect.runPromise(
        Effect.flatMap(plan(subject, seed, { small: true }), (day) => live(day)),
      )
      expect(verdict.violations, `seed ${seed}`).toEqual([])
    }
  },
)

it("a day whose watches have missed changes does not claim to have judged the order", async () => {
  const counts = new Set<number | undefined>()
  for (let seed = 0; seed < 1000 && counts.size < 2; seed++) {
    const day = await Effect.runPromise(plan(keyValue(), seed, { small: true }))
    if (day.setup.nodes.length > 1 || !JSON.stringify(day.setup.mix).includes(`"keptChanges":2,`)) continue
    const { verdict } = await Effect.runPromise(live(day))
    counts.add(verdict.judged?.["the order of all operations, by a watch that missed no change"])
  }
  expect(counts).toEqual(new Set([0, 1]))
})
