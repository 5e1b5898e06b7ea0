import { Effect, Logger } from "effect"
import { TestCluster } from "@synod/synod/testing"
import { Shop } from "../../../examples/changing-a-service/v1.ts"
import { Shop as Indexed } from "../../../examples/changing-a-service/v2.ts"
import type { Slip } from "../Slip.ts"

export const slip: Slip = {
  mistake: "A backfill resumes after the row at which it stopped, which it has not visited.",
  hint: { service: "deploys" },
  edits: [{
    file: "src/replicated/machine/deploy/Upkeep.ts",
    from: "backfillLength) {\n        return draft",
    to: "backfillLength) {\n        return this.cursors.set(codec, { last: key, done: done + count }), draft",
  }],
  witness: Effect.gen(function* () {
    const [shop, cluster] = [yield* Shop.client, yield* TestCluster]
    yield* Effect.replicateEffect(shop.Place({ customer: "Ada", netCents: 100 }), 520, { concurrency: "unbounded" })
    yield* cluster.deploy([Indexed])
    yield* Effect.sleep("5 seconds")
    return yield* Effect.match(shop.OrdersOf({ customer: "Ada" }), {
      onSuccess: ({ length }) => length === 520 ? undefined : `the new index has ${length} of 520 orders`,
      onFailure: ({ message }) => `the new index does not become usable: ${message}`,
    })
  }).pipe(Effect.provide(TestCluster.layer({ services: [Shop] })), Effect.provide(Logger.layer([]))),
}
