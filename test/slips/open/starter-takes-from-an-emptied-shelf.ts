import { Effect, Logger } from "effect"
import { TestCluster } from "@synod/synod/testing"
import { Stock, StockServer } from "../../../examples/starter/service.ts"
import type { Slip } from "../Slip.ts"

export const slip: Slip = {
  mistake: "The check of the stock tests a count for truth, and so skips a shelf that has been emptied.",
  hint: { service: "Stock", program: "examples/starter/main.ts" },
  edits: [{
    file: "examples/starter/service.ts",
    from: "if (left < count)",
    to: "if (left ? left < count : !(yield* stock.exists))",
  }],
  witness: Effect.gen(function* () {
    const stock = (yield* Stock.client)("lamp")
    yield* stock.Add({ count: 7 })
    yield* stock.Take({ count: 7 })
    yield* Effect.ignore(stock.Take({ count: 2 }))
    const count = yield* stock.Count()
    return count === 0 ? undefined : `the shelf has ${count} lamps`
  }).pipe(Effect.provide(TestCluster.layer({ services: [StockServer] })), Effect.provide(Logger.layer([]))),
}
