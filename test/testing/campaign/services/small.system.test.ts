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
