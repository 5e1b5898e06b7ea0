import { Effect, Fiber } from "effect"
import { Transaction } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import type { Slip } from "../Slip.ts"
import { Amounts } from "../support/amounts.ts"

export const slip: Slip = {
  mistake: "The first transaction to release a shared lock releases it for all who hold it.",
  hint: { service: "bank" },
  edits: [{
    file: "src/replicated/machine/transactions/locks.ts",
    from: "if (claims.length === 0) ",
    to: "",
  }],
  witness: Effect.gen(function* () {
    const amounts = yield* Amounts.client
    const read = amounts.Sum({ ids: [1] })
    const add = (thinkMs: number) =>
      Transaction.run(Effect.gen(function* () {
        const amount = yield* read
        yield* Effect.sleep(thinkMs)
        yield* amounts.Set({ id: 1, amount: amount + 1 })
      }))
    yield* amounts.Set({ id: 1, amount: 0 })
    const slow = yield* Effect.forkChild(add(500))
    yield* Effect.delay(Transaction.run(read), "100 millis")
    yield* Effect.andThen(add(0), Fiber.join(slow))
    const sum = yield* read
    return sum === 2 ? undefined : `two deposits have left a balance of ${sum}`
  }).pipe(Effect.provide(TestCluster.layer({ services: [Amounts] }))),
}
