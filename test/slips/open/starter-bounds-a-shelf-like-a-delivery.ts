import { Effect, Exit, Logger } from "effect"
import { TestCluster } from "@synod/synod/testing"
import { Stock, StockServer } from "../../../examples/starter/service.ts"
import type { Slip } from "../Slip.ts"

export const slip: Slip = {
  mistake: "The Schema of a shelf has the upper bound of a single delivery.",
  hint: { service: "Stock", program: "examples/starter/main.ts" },
  edits: [{
    file: "examples/starter/service.ts",
    from: "Struct({ left: Schema.Int })",
    to: "Struct({ left: Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 1000 })) })",
  }],
  witness: Effect.gen(function* () {
    const stock = (yield* Stock.client)("lamp")
    yield* stock.Add({ count: 600 })
    const second = yield* Effect.exit(stock.Add({ count: 600 }))
    return Exit.hasDies(second) ? "a valid delivery ends in a defect" : undefined
  }).pipe(Effect.provide(TestCluster.layer({ services: [StockServer] })), Effect.provide(Logger.layer([]))),
}
