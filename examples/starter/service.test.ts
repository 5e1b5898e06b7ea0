/** Each test gets three nodes of its own, in this process and in virtual time. */
import assert from "node:assert/strict"
import { test } from "node:test"
import { Effect } from "effect"
import { TestCluster } from "@synod/synod/testing"
import { Stock } from "./service.ts"

const cluster = TestCluster.layer({ services: [Stock] })

test("nobody takes more than there is", () =>
  Effect.gen(function* () {
    const stock = yield* Stock.client
    yield* stock.Add({ item: "chair", count: 1 })
    const refused = yield* Effect.flip(stock.Take({ item: "chair", count: 2 }))
    assert.equal(refused._tag, "OutOfStock")
  }).pipe(Effect.provide(cluster), Effect.runPromise))

test("the stock survives a crash of the leader", () =>
  Effect.gen(function* () {
    const stock = yield* Stock.client
    const { crash, leader } = yield* TestCluster
    yield* stock.Add({ item: "chair", count: 3 })
    yield* crash(yield* leader)
    assert.equal(yield* stock.Count({ item: "chair" }), 3)
  }).pipe(Effect.provide(cluster), Effect.runPromise))
