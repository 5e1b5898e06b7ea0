/// <reference lib="dom" />
/** The shop's page. It draws the answer to one live query, again and again. */
import { Effect, FiberSet, Stream } from "effect"
import { RpcClient } from "effect/rpc"
import { WebSocketClient } from "@synod/synod"
import { type Order, type Product, Shop } from "./services.ts"

const element = (tag: string, ...children: ReadonlyArray<Node | string>) => {
  const made = document.createElement(tag)
  made.append(...children)
  return made
}
const row = (...cells: ReadonlyArray<Node | string>) => element("tr", ...cells.map((cell) => element("td", cell)))
const show = (id: string, ...children: ReadonlyArray<Node | string>) =>
  document.getElementById(id)?.replaceChildren(...children)
const euros = (cents: number) => (cents / 100).toLocaleString("en", { style: "currency", currency: "EUR" })

const page = Effect.gen(function* () {
  const { Checkout, Reserve } = yield* Shop.client
  const run = yield* FiberSet.makeRuntimePromise()
  const button = (label: string, call: Effect.Effect<unknown, Error>) => {
    const notice = Effect.match(call, { onSuccess: () => "", onFailure: ({ message }) => message })
    return Object.assign(element("button", label), { onclick: async () => show("notice", await run(notice)) })
  }
  const productRow = ({ cents, free, sku }: Product) =>
    row(sku, euros(cents), `${free} left`, button("Reserve", Reserve({ sku })))
  const orderRow = ({ cents, id, sku, status }: Order) =>
    row(sku, euros(cents), status, status === "reserved" ? button("Pay", Checkout({ id })) : "")

  yield* Stream.runForEach(Shop.live.View(), ({ balance, customer, orders, products }) =>
    Effect.sync(() => {
      show("customer", customer)
      show("balance", euros(balance))
      show("products", ...products.map(productRow))
      show("orders", ...orders.map(orderRow))
    }))
})

const key: string = localStorage.secret ??= crypto.getRandomValues(new Uint8Array(16)).toHex()
const nodes: ReadonlyArray<string> = await (await fetch("/nodes")).json()
const client = WebSocketClient.layer({ urls: nodes.map((node) => `${location.protocol}//${node}`) })
await Effect.runPromise(page.pipe(RpcClient.withHeaders({ key }), Effect.scoped, Effect.provide(client)))
