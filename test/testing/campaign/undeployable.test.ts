import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { type LogProtocol, Raft } from "@synod/synod/protocols"
import { Day, Plan } from "../../../src/testing/campaign/mod.ts"
import { keyValue } from "../../../src/testing/campaign/services/keyValue.ts"

/** Raft that votes at once on an empty disk, which a deployed node refuses. */
const hasty: LogProtocol.LogProtocol = {
  ...Raft.raft,
  name: "hasty",
  disksThatMayBeLost: () => 0,
  engineOf: (options) => Raft.raft.engineOf({ ...options, founds: false, rejoin: false }),
}

it.effect("a service is simulated on a protocol that no node would deploy", () =>
  Effect.gen(function* () {
    for (const seed of [0, 1, 2]) {
      const { verdict } = yield* Day.live(yield* Plan.plan(keyValue({ protocol: hasty }), seed, { durationMs: 3000 }))
      expect(verdict.violations).toEqual([])
    }
  }))
