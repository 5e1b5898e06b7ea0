import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { sequencer } from "../../../examples/fixed-sequencer.ts"
import { Address, Log, Quorum, Slot, View } from "../../../src/model/mod.ts"
import { settle } from "../../../src/protocols/log/settings.ts"
import { makeReplica } from "../../../src/protocols/reconfiguration/Replica.ts"
import { runStep } from "../../../src/role/runStep.ts"
import { id } from "../log/machines.ts"

it.effect("a replica that leads as it starts keeps its whole log, and the entry that it adds behind an open slot", () =>
  Effect.gen(function* () {
    const members = ["a", "b", "c"].map(id)
    const first = View.first(members.map((node) => ({ node, address: node })), sequencer.name)
    const role = makeReplica({ first, protocols: [sequencer], address: "a" }, yield* settle(Quorum.majority(3)))
    const self = Address.make(id("a"), role.name)
    const entries = ["x", "y", "open"].map((command) => ({ ballot: { round: 1, node: id("a") }, commands: [command] }))
    const kept = { round: 1, log: Log.fromIterable(entries), chosen: Slot.Slot.make(2) }
    const step = { self, members, from: self, outputs: [], randomInt: () => 0 }
    const { log } = runStep(role, { ...role.initial({ self, members }), ...kept }, { _tag: "Start" }, step)
    expect(Array.from(log)).toEqual([...entries, { ballot: { round: 2, node: "a" }, commands: [] }])
  }))
