/** The rules of batches while a cluster is upgraded node by node. */
import { expect } from "@effect/vitest"
import { Effect, Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as ClusterVersion from "../../../src/replicated/machine/log/ClusterVersion.ts"
import * as ReplicatedService from "../../../src/replicated/ReplicatedService.ts"
import { Call } from "../../../src/replicated/wire/messages.ts"
import { other, scriptedOn, world } from "../fixture.ts"
import { as, Till } from "../gate/till.ts"

/** Its balance must not be negative, but the first rules do not check that. */
const Account = ReplicatedService.make("Account", {
  rpcs: RpcGroup.make(Rpc.make("Withdraw", { success: Schema.Int })),
  state: Schema.Natural,
  initial: 0,
  handlers: {
    *Withdraw(balance) {
      return [balance - 1, balance - 1]
    },
  },
})

world(
  "Replica: the leader follows the first rules until every node knows later ones",
  (log) =>
    Effect.gen(function* () {
      let rules = ClusterVersion.first
      const others = Effect.sync(() => [{ node: other, keptBytes: 0, mostBytes: 0, rules }])
      const client = yield* scriptedOn(log, { services: [Account], others })
      // Until it has heard from the other node, it assumes later rules.
      yield* Effect.sleep("1 second")
      const session = yield* client.open
      expect(yield* client.call(session, 0, "Account.Withdraw")).toMatchObject({ exit: { _tag: "Success", value: -1 } })
      rules = ClusterVersion.latest
      yield* Effect.sleep("6 seconds")
      expect(yield* client.call(session, 1, "Account.Withdraw")).toMatchObject({ exit: { _tag: "Died" } })
    }),
)

world(
  "Replica: no entry names its caller while a node would drop that",
  (log) =>
    Effect.gen(function* () {
      let rules = ClusterVersion.assumed
      const others = Effect.sync(() => [{ node: other, keptBytes: 0, mostBytes: 0, rules }])
      const client = yield* scriptedOn(log, { services: [Till], others })
      const session = yield* client.open
      const call = { session, request: 0, settled: 0, service: "Till", procedure: "Pay", payload: { amount: 1 } }
      const pay = client.ask((id) => Call({ id, ...call, ...as("ann") }))
      expect(yield* pay).toMatchObject({
        _tag: "Unavailable",
        why: expect.stringContaining("older version"),
        isFinal: true,
      })
      rules = ClusterVersion.latest
      yield* Effect.sleep("6 seconds")
      expect(yield* pay).toMatchObject({ exit: { value: "ann paid 1" } })
    }),
)
