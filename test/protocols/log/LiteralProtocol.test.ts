import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { KeyValue } from "../../../src/mod.ts"
import type { LogProtocol } from "../../../src/protocols/log/mod.ts"
import type { LogParts, MultiPaxos } from "../../../src/protocols/mod.ts"
import { raft } from "../../../src/protocols/raft/mod.ts"
import { CommitProtocols, ofProtocol, ofService } from "../../../src/testing/campaign/mod.ts"
import { standardWorlds, TestCluster } from "../../../src/testing/mod.ts"

const { check, disksThatMayBeLost, engineOf, latest, layer, make, makeReplica } = raft
const mine: LogProtocol.LogProtocol = {
  name: "mine",
  check,
  disksThatMayBeLost,
  engineOf,
  latest,
  layer,
  make,
  makeReplica,
}

it.effect("the tools give a log without claims the default ones", () =>
  Effect.gen(function* () {
    for (const { draw, protocol } of [ofProtocol(mine), ofService(KeyValue, { protocol: mine })]) {
      expect(protocol).toMatchObject({ kind: "log", name: "mine", failOver: true, reads: "leased", disksThatMayBeLost })
      yield* draw
    }
    expect(CommitProtocols.twoPhaseOn(mine).name).toBe("two-phase-commit-mine")
    expect(yield* standardWorlds(mine)).not.toEqual([])
  }))

it.effect("a cluster serves on it", () =>
  Effect.gen(function* () {
    expect(yield* (yield* KeyValue.client).Put({ key: "k", value: "v" })).toMatchObject({ revision: 1 })
  }).pipe(Effect.provide(TestCluster.layer({ protocols: [mine], protocol: "mine" }))))

it("the type in the entry for protocols has all claims", () => {
  const spare = (protocol: LogParts.LogProtocol.LogProtocol) => protocol.nodesThatMayFail(5)
  const most = (protocol: MultiPaxos.LogProtocol) => protocol.sizes.most
  expect([spare(raft), most(raft)]).toEqual([2, raft.sizes.most])
})
