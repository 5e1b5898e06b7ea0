import { expect, it } from "@effect/vitest"
import { Duration, Effect } from "effect"
import { KeyValue, Transaction } from "../../../src/mod.ts"
import { TestCluster } from "../../../src/testing/mod.ts"

it.effect("600 transactions that read and then write one row take under 2 simulated seconds", () =>
  Effect.gen(function* () {
    const store = yield* KeyValue.client
    yield* store.Put({ key: "count", value: "0" })
    let attempts = 0
    const increment = Transaction.run(Effect.gen(function* () {
      attempts++
      const entry = yield* store.Get({ key: "count" })
      yield* store.Put({ key: "count", value: String(Number(entry?.value) + 1) })
    }))
    const [taken] = yield* Effect.timed(Effect.replicateEffect(increment, 600, { concurrency: "unbounded" }))
    expect((yield* store.Get({ key: "count" }))?.value).toBe("600")
    expect(Duration.toMillis(taken)).toBeLessThan(2000)
    expect(attempts).toBeLessThan(4 * 600)
  }).pipe(Effect.provide(TestCluster.layer())))
