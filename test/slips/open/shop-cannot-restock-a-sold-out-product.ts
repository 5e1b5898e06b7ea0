import { Effect, Logger } from "effect"
import { TestCluster } from "@synod/synod/testing"
import { Inventory } from "../../../examples/shop/services.ts"
import type { Slip } from "../Slip.ts"

export const slip: Slip = {
  mistake: "A product that sells out leaves the table, but a reservation that expires still expects it there.",
  hint: { service: "Inventory", program: "examples/shop/main.ts" },
  edits: [{
    file: "examples/shop/services.ts",
    from: "Table.modify(products, sku, (product)",
    to:
      "Option.getOrThrow(Table.get(products, sku)).free + count === 0 ? Table.remove(products, sku) : Table.modify(products, sku, (product)",
  }],
  witness: Effect.gen(function* () {
    const inventory = yield* Inventory.client
    yield* Effect.replicateEffect(inventory.Reserve({ customer: "Ada", sku: "chair" }), 5)
    yield* Effect.sleep("65 seconds")
    const { orders } = yield* inventory.Browse({ customer: "Ada" })
    return orders.length === 0 ? undefined : `${orders.length} unpaid reservations do not expire`
  }).pipe(Effect.provide(TestCluster.layer({ services: [Inventory] })), Effect.provide(Logger.layer([]))),
}
