/** Each test gets three nodes of its own, in this process and in virtual time. */
import assert from "node:assert/strict"
import { test } from "node:test"
import { Effect } from "effect"
import { TestCluster } from "@synod/synod/testing"
import { Stock, StockServer } from "./service.ts"

const cluster = TestCluster.layer({ services: [StockServer] })

test("nobody takes more than there is", () =>
  Effect.gen(function* () {
    const chairs = (yield* Stock.client)("chair")
    yield* chairs.Add({ count: 1 })
    const refused = yield* Effect.flip(chairs.Take({ count: 2 }))
    assert.equal(refused._tag, "OutOfStock")
  }).pipe(Effect.provide(cluster), Effect.runPromise))

test("the stock survives a crash of the leader", () =>
  Effect.gen(function* () {
    const chairs = (yield* Stock.client)("chair")
    const { crash, leader } = yield* TestCluster
    yield* chairs.Add({ count: 3 })
    yield* crash(yield* leader)
    assert.equal(yield* chairs.Count(), 3)
  }).pipe(Effect.provide(cluster), Effect.runPromise))
