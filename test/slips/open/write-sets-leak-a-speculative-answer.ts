import { Effect } from "effect"
import { KeyValue, ReplicatedClient } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import type { Slip } from "../Slip.ts"

export const slip: Slip = {
  mistake: "The leader's copy of the idempotency cache shares its tree with the installed state.",
  hint: { service: "key-value" },
  edits: [{
    file: "src/replicated/machine/sessions/IdempotencyCache.ts",
    from: "this.byName.clone()",
    to: "this.byName",
  }],
  witness: Effect.gen(function* () {
    const [store, cluster] = [yield* KeyValue.client, yield* TestCluster]
    yield* store.Put({ key: "bread", value: "rye" })
    const put = ReplicatedClient.use((client) =>
      client.call({
        service: "KeyValue",
        procedure: "Put",
        payload: { key: "soup", value: "leek" },
        idempotencyKey: "order 1",
      })
    )
    const first = yield* cluster.leader
    yield* cluster.partition([first])
    yield* Effect.timeoutOption(put, "50 millis")
    yield* Effect.sleep("20 seconds")
    yield* store.Put({ key: "bread", value: "spelt" })
    for (let round = 0; round < 20 && (yield* cluster.leader) !== first; round++) {
      yield* cluster.heal
      yield* Effect.sleep("3 seconds")
      yield* cluster.partition([yield* cluster.leader])
    }
    yield* put
    return (yield* store.Get({ key: "soup" })) === null ? "an acknowledged put has had no effect" : undefined
  }).pipe(Effect.provide(TestCluster.layer())),
}
