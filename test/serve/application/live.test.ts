/** Live queries in an author's routes and middleware, whose client stands in for the node's. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Stream } from "effect"
import { HttpRouter, HttpServerResponse } from "effect/http"
import { Live, ReplicatedClient } from "../../../src/mod.ts"
import { TestCluster } from "../../../src/testing/mod.ts"
import { Auth, Caller, definition } from "../../replicated/gate/till.ts"
import { Board, collect, set } from "../../replicated/live/Board.ts"

/** Adds a card, and returns what its live queries show once they have caught up. */
const addCard = Effect.gen(function* () {
  const both = Live.all({ size: Board.live.Ask({ kind: "size", n: 0 }), has: Board.live.Ask({ kind: "has", n: 1 }) })
  const seen = yield* collect(both)
  yield* Stream.runHead(both)
  yield* Effect.andThen(set(1), Live.caughtUp)
  return JSON.stringify(seen.at(-1))
}).pipe(Effect.scoped, Effect.orDie)

it.effect("a route combines live queries, and waits until they show its call", () => {
  const routes = HttpRouter.add("GET", "/add", Effect.map(addCard, HttpServerResponse.text))
  return Effect.gen(function* () {
    const response = yield* (yield* TestCluster).fetch("b", "/add")
    expect(yield* Effect.promise(() => response.text())).toBe('{"size":1,"has":true}')
  }).pipe(Effect.provide(TestCluster.layer({ services: [Board], routes })))
})

it.effect("middleware combines live queries, and waits until they show its call", () => {
  const auth = Layer.effect(
    Auth,
    Effect.map(ReplicatedClient, (client) => {
      const caller = Effect.provideService(addCard, ReplicatedClient, client)
      return Auth.of((handler) => Effect.provideServiceEffect(handler, Caller, caller))
    }),
  )
  return Effect.gen(function* () {
    expect(yield* (yield* definition.client).Pay({ amount: 2 })).toBe('{"size":1,"has":true} paid 2')
  }).pipe(Effect.provide(TestCluster.layer({ services: [Board, definition.provide(auth)] })))
})
