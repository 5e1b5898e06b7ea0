import { Effect, Logger } from "effect"
import { KeyValue, Transaction } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import type { Slip } from "../Slip.ts"

export const slip: Slip = {
  mistake: "A home forgets a commit when one cluster is left to finish it, as if the list included the home itself.",
  hint: { service: "bank" },
  edits: [{
    file: "src/replicated/machine/transactions/Decisions.ts",
    from: "clusters.length === 0",
    to: "clusters.length <= 1",
  }],
  witness: Effect.gen(function* () {
    const [store, cluster] = [yield* KeyValue.client, yield* TestCluster]
    const [remote, tokyo] = yield* Effect.provide(Effect.all([KeyValue.client, TestCluster]), cluster.other("tokyo"))
    const third = yield* Effect.provide(KeyValue.client, cluster.other("lima"))
    const putAll = (value: string) => Effect.forEach([store, third, remote], ({ Put }) => Put({ key: "soup", value }))
    yield* Transaction.run(putAll("leek"))
    yield* Effect.sleep("1 second")
    yield* Transaction.run(Effect.andThen(putAll("pea"), Effect.forEach(tokyo.nodes, tokyo.crash)))
    yield* Effect.sleep("15 seconds")
    yield* Effect.forEach(tokyo.nodes, tokyo.restart, { concurrency: "unbounded" })
    const soup = yield* remote.Get({ key: "soup" })
    return soup?.value === "pea" ? undefined : "a transaction has committed in two of its three clusters"
  }).pipe(Effect.provide(TestCluster.layer({ others: { tokyo: {}, lima: {} } })), Effect.provide(Logger.layer([]))),
}
