/** Variants that replace a timer's handler, or add a message and a field, in the explorer and on nodes. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { MultiPaxos } from "@synod/synod/protocols"
import { Conformance, Explore, inMemory, standardWorlds } from "@synod/synod/testing"
import { countingRaft } from "../../examples/counting-raft.ts"
import { plainRaft } from "../../examples/one-rule.ts"

it.effect("every world of Raft without pre-vote holds", () =>
  Effect.gen(function* () {
    for (const world of yield* standardWorlds(plainRaft)) {
      const { model, verdict, warnings } = yield* Explore.check(world)
      expect({ model, verdict, warnings }).toEqual({ model, verdict: "holds", warnings: [] })
    }
  }), 240_000)

/** A node refuses a step that loses this field. */
const notingMultiPaxos = MultiPaxos.variant({
  name: "noting-multi-paxos",
  state: { fields: { note: Schema.String }, initial: { note: "kept" }, durable: ["note"] },
})

for (const protocol of [plainRaft, countingRaft, notingMultiPaxos]) {
  for (const { name, run } of Conformance.tests(protocol, [inMemory(1)])) {
    it(`${protocol.name}: ${name}`, run, 60_000)
  }
}
