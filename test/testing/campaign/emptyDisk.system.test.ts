import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { type LogProtocol, Raft } from "@synod/synod/protocols"
import { keyValue } from "../../../src/testing/builtin/workloads/keyValue.ts"
import { Day, ofProtocol, Plan } from "../../../src/testing/campaign/mod.ts"

/** Raft that votes at once on an empty disk. A deployed node holds it back until all founders have met. */
const hasty: LogProtocol.LogProtocol = {
  ...Raft.raft,
  name: "hasty",
  disksThatMayBeLost: () => 0,
  engineOf: (options) => Raft.raft.engineOf({ ...options, founds: false, rejoin: false }),
}

it.effect("a service is simulated on a protocol that votes at once on an empty disk", () =>
  Effect.gen(function* () {
    for (const seed of [0, 1, 2]) {
      const { verdict } = yield* Day.live(yield* Plan.plan(keyValue({ protocol: hasty }), seed, { durationMs: 3000 }))
      expect(verdict.violations).toEqual([])
    }
  }))

it.effect("the days of a log start founders without a vote only if its replicas can be without one", () =>
  Effect.gen(function* () {
    const forgetful: LogProtocol.LogProtocol = {
      ...Raft.raft,
      makeReplica: (options) => ({ ...Raft.raft.makeReplica(options), durable: ["term", "log"] }),
    }
    const hasFounders = (protocol: LogProtocol.LogProtocol) =>
      Effect.map(
        Effect.forEach([0, 1, 2, 3, 4, 5, 6, 7], (seed) => Plan.plan(ofProtocol(protocol), seed)),
        (plans) => plans.some(({ setup: { mix } }) => Reflect.get(Object(mix), "founds") === true),
      )
    expect(yield* Effect.forEach([Raft.raft, forgetful, hasty], hasFounders)).toEqual([true, false, false])
  }))
