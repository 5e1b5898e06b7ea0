import { Context, Effect } from "effect"
import { expect, it } from "vitest"
import { inMemory, LogConformance, type Subject } from "../../../src/testing/conformance/mod.ts"
import { View } from "../../../src/model/mod.ts"
import { ReplicatedLog } from "../../../src/protocols/mod.ts"
import { make } from "../../../src/protocols/reconfiguration/mod.ts"
import { contact, protocols } from "./cluster.ts"

const views: Subject = {
  make: (member) =>
    Effect.map(
      make({ ...member, address: "", first: View.first(member.members.map(contact), "raft"), protocols }),
      Context.get(ReplicatedLog),
    ),
}

for (const { name, run } of LogConformance.tests(views, [inMemory()])) {
  it(`a log with views: ${name}`, () => expect(run()).resolves.toBeUndefined())
}
