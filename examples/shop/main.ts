/** The shop as one program: its services, their middleware, the outbox, and the page. */
import { createHash } from "node:crypto"
import { Effect, Layer, Option, Stream } from "effect"
import { HttpRouter, HttpServerResponse, HttpStaticServer } from "effect/http"
import { Members } from "@synod/synod"
import { main, type Singleton } from "@synod/synod/cli"
import { Accounts, Customer, Inventory, Login, NoKey, Shop } from "./services.ts"

/** A customer is whoever has a secret key. Only its hash reaches the log. */
const login = Layer.succeed(Login, (call, { headers: { key = "" } }) => {
  if (key.length < 32) return Effect.fail(new NoKey({ message: "Send a key of 32 characters or more." }))
  return Effect.provideService(call, Customer, createHash("sha256").update(key).digest("hex").slice(0, 32))
})

/** Ships the oldest paid order, whenever there is one. After a crash it may ship an order again. */
const outbox: Singleton = Effect.fn(function* ({ token }) {
  const { Shipped } = yield* Inventory.client
  yield* Inventory.live.Outbox().pipe(
    Stream.flatMap((order) => Stream.fromIterable(Option.toArray(order))),
    Stream.tap(({ id, sku }) => Effect.log(`ships order ${id}, a ${sku}, with the fencing token ${token}`)),
    Stream.runForEach(({ id }) => Shipped({ id })),
  )
})

/** The page fails over among these. A member's address is HOST:PEER-PORT:CLIENT-PORT. */
const nodes = Effect.flatMap(
  Members.list,
  ({ view }) => HttpServerResponse.json(view.members.map(({ address }) => address.replace(/:\d+(:\d+)$/, "$1"))),
)

main({
  services: [Inventory, Accounts, Shop.provide(login)],
  singletons: { outbox },
  openRoutes: Layer.mergeAll(
    HttpRouter.add("GET", "/nodes", nodes),
    HttpStaticServer.layer({ root: `${import.meta.dirname}/public` }),
  ),
})
