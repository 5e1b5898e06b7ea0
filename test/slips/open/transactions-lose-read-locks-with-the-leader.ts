import { Effect, Fiber } from "effect"
import { KeyValue, Transaction } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import type { Slip } from "../Slip.ts"

export const slip: Slip = {
  mistake: "A leader replicates the locks of a call only if the call has written something.",
  hint: { service: "bank" },
  edits: [{
    file: "src/replicated/machine/transactions/Transactions.ts",
    from: 'this.writes.push({ _tag: "Granted"',
    to: 'if (uncommitted.length > 0) this.writes.push({ _tag: "Granted"',
  }],
  witness: Effect.gen(function* () {
    const [store, cluster] = [yield* KeyValue.client, yield* TestCluster]
    yield* store.Put({ key: "sum", value: "0" })
    const increment = (thinkMs: number) =>
      Effect.gen(function* () {
        const sum = yield* store.Get({ key: "sum" })
        yield* Effect.sleep(thinkMs)
        yield* store.Put({ key: "sum", value: `${Number(sum?.value) + 1}` })
      }).pipe(Transaction.run({ timeout: "20 seconds" }))
    const slow = yield* Effect.forkChild(increment(4000))
    yield* Effect.sleep("200 millis")
    yield* cluster.crash(yield* cluster.leader)
    yield* increment(0)
    yield* Fiber.join(slow)
    const sum = yield* store.Get({ key: "sum" })
    return sum?.value === "2" ? undefined : `two committed increments add up to ${sum?.value}`
  }).pipe(Effect.provide(TestCluster.layer())),
}
