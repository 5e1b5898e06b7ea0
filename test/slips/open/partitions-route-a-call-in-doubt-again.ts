import { Effect, Fiber } from "effect"
import { TestCluster } from "@synod/synod/testing"
import { Account, at, fourth } from "../../partitions/fixture.ts"
import type { Slip } from "../Slip.ts"
import { onAccounts } from "../support/accounts.ts"

export const slip: Slip = {
  mistake: "A client routes a call again when its partition stays silent, in case the actor has moved.",
  hint: { service: "partitions" },
  edits: [{
    file: "src/partitions/client/Router.ts",
    from: 'if (error._tag !== "Unavailable") return false',
    to: 'if (error._tag !== "Unavailable") return error._tag === "OutcomeUnknown" && this.directory.length > 1',
  }],
  witness: onAccounts(function* () {
    const [account, cluster] = [(yield* Account.client)(fourth), yield* at(1, Effect.service(TestCluster))]
    yield* Effect.replicateEffect(account.Add({ amount: 0 }), 5)
    const leader = yield* cluster.leader
    const others = cluster.nodes.filter((node) => node !== leader)
    yield* cluster.partition(...cluster.nodes.map((node) => [node]))
    const deposit = yield* Effect.forkChild(account.Add({ amount: 1 }))
    yield* Effect.sleep("12 seconds")
    // The next quorum finds the call in the log of the old leader.
    yield* cluster.partition([leader, ...others.slice(0, 1)], others.slice(1))
    yield* Fiber.await(deposit)
    const balance = yield* account.Balance()
    return balance <= 1 ? undefined : `one deposit was made ${balance} times`
  }, { partitions: 2 }),
}
