/** It runs without a cluster, and in virtual time. */
import assert from "node:assert/strict"
import { test } from "node:test"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { TestActor } from "@synod/synod/testing/actor"
import { Auction, AuctionServer } from "./auction.ts"

test("each bid keeps the auction open for another minute", () =>
  Effect.gen(function* () {
    const lamp = (yield* Auction.client)("lamp")
    yield* lamp.Bid({ bidder: "ann", price: 10 })
    yield* TestClock.adjust("50 seconds")
    yield* lamp.Bid({ bidder: "bob", price: 12 })
    yield* TestClock.adjust("50 seconds")
    assert.equal((yield* lamp.Status()).isSold, false)
    yield* TestClock.adjust("10 seconds")
    assert.deepEqual(yield* lamp.Status(), { bidder: "bob", price: 12, isSold: true })
  }).pipe(Effect.provide(TestActor.layer({ services: [AuctionServer] })), Effect.runPromise))
