import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { ReplicatedClient, Transaction } from "../../../../src/mod.ts"
import { identify } from "../../../../src/replicated/client/transactions/requests.ts"
import * as Wire from "../../../../src/replicated/wire/transactions.ts"
import { TestCluster } from "../../../../src/testing/mod.ts"
import { Bank } from "../services.ts"

// After an outage, a client's idea of the home's time is ahead by the length of that outage.
it.effect("an attempt that never reaches its home frees its locks after its timeout, however late its deadline is", () =>
  Effect.gen(function* () {
    const home = yield* ReplicatedClient.use(identify)
    const [id, deadlineMs] = ["orphan", home.nowMs + 3_600_000]
    const ticket = { id, number: 1, beganMs: 0, timeoutMs: 2000, deadlineMs, home: home.cluster }
    const inTokyo = Effect.gen(function* () {
      const tokyo = yield* ReplicatedClient
      const to = (yield* identify(tokyo)).cluster.id
      const call = { to, ticket, service: "Bank", procedure: "Add", payload: { name: "ada", amount: 1 } }
      yield* tokyo.call({ service: Wire.service, procedure: "Call", payload: Wire.call().encode(call) })
      expect(yield* Effect.delay(Transaction.list, "1500 millis")).toHaveLength(1)
      expect(yield* Effect.delay(Transaction.list, "1500 millis")).toEqual([])
    })
    yield* Effect.provide(inTokyo, (yield* TestCluster).other("tokyo"))
  }).pipe(Effect.provide(TestCluster.layer({ others: { tokyo: { services: [Bank] } } }))))
