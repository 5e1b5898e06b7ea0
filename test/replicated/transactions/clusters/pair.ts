/** Two test clusters on different protocols, with a bank in each. */
import { Context, Effect } from "effect"
import { ReplicatedClient, Transaction } from "../../../../src/mod.ts"
import type { ReplicatedClientService } from "../../../../src/replicated/mod.ts"
import { TestCluster } from "../../../../src/testing/mod.ts"
import { Bank } from "../services.ts"

export const clusters = TestCluster.layer({
  services: [Bank],
  others: { tokyo: { services: [Bank], protocol: "raft" } },
})

/** A bank by this client. */
export const bankOf = (client: ReplicatedClientService) => Effect.provideService(Bank.client, ReplicatedClient, client)

const sideOf = (cluster: Context.Context<TestCluster | ReplicatedClient>) =>
  Effect.map(Effect.provide(Bank.client, cluster), (bank) => ({
    bank,
    cluster,
    nodes: Context.get(cluster, TestCluster),
    client: Context.get(cluster, ReplicatedClient),
    list: Effect.provide(Transaction.list, cluster),
    end: (name: string, outcome: "committed" | "aborted") => Effect.provide(Transaction.end(name, outcome), cluster),
  }))

export type Side = Effect.Success<ReturnType<typeof sideOf>>

/** Both sides. Transfers begin in Paris, so that is their home. */
export const pair = Effect.flatMap(
  TestCluster,
  ({ other }) => Effect.all({ paris: sideOf(other("synod")), tokyo: sideOf(other("tokyo")) }),
)
