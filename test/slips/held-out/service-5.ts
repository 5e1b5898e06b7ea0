import { Effect } from "effect"
import { KeyValue } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import type { Slip } from "../Slip.ts"

export const slip: Slip = {
  mistake: "A deleted key stays in the list of its lease.",
  hint: { service: "key-value" },
  edits: [{
    file: "src/services/keyvalue/store.ts",
    from: "holding(store.leases, before.lease, Table.remove, key)",
    to: "store.leases",
  }],
  witness: Effect.gen(function* () {
    const store = yield* KeyValue.client
    const { lease } = yield* store.Grant({ timeToLiveMs: 1000 })
    yield* store.Put({ key: "soup", value: "leek", lease })
    yield* store.Delete({ key: "soup" })
    yield* store.Put({ key: "soup", value: "pea" })
    yield* Effect.sleep("2 seconds")
    return (yield* store.Get({ key: "soup" })) === null ? "a key without a lease has expired" : undefined
  }).pipe(Effect.provide(TestCluster.layer())),
}
