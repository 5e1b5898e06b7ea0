import { Effect, Exit, Logger } from "effect"
import { TestCluster } from "@synod/synod/testing"
import { Inventory } from "../../../examples/shop/services.ts"
import type { Slip } from "../Slip.ts"

export const slip: Slip = {
  mistake: "A new offer subtracts the goods that are reserved, even if it has fewer than those.",
  hint: { service: "Inventory", program: "examples/shop/main.ts" },
  edits: [{
    file: "examples/shop/services.ts",
    from: "Table.set(state.products, product)",
    to: "Table.set(state.products, { ...product, free: product.free - reserved.length })",
  }, {
    file: "examples/shop/services.ts",
    from: "*Offer(state, product) {",
    to:
      '*Offer(state, product) {\nconst reserved = [...state.orders].filter(({ sku, status }) => sku === product.sku && status === "reserved")',
  }],
  witness: Effect.gen(function* () {
    const inventory = yield* Inventory.client
    yield* Effect.replicateEffect(inventory.Reserve({ customer: "Ada", sku: "chair" }), 2)
    const offer = yield* Effect.exit(inventory.Offer({ sku: "chair", cents: 30_00, free: 1 }))
    return Exit.hasDies(offer) ? "a valid offer ends in a defect" : undefined
  }).pipe(Effect.provide(TestCluster.layer({ services: [Inventory] })), Effect.provide(Logger.layer([]))),
}
