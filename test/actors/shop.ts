/** A program whose actors use each other and a job. With OVERSELL set, it sells an item that has run out. */
import process from "node:process"
import { Effect, Result, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Internal, Invariant, Job, ReadOnly } from "@synod/synod"
import { main } from "@synod/synod/cli"

const { Int, String } = Schema
const oversells = process.env.OVERSELL !== undefined

const Cart = Actor.make("Cart", {
  key: Schema.Struct({ shop: String, user: String }),
  rpcs: RpcGroup.make(
    Rpc.make("Buy", { payload: { item: String } }),
    Rpc.make("Reserved", { payload: { item: String } }).annotate(Internal, true),
    Rpc.make("Paid", { success: Int }).annotate(ReadOnly, true),
  ),
})

const Item = Actor.make("Item", {
  key: String,
  rpcs: RpcGroup.make(
    Rpc.make("Stock"),
    Rpc.make("Reserve", { payload: { shop: String, user: String } }).annotate(Internal, true),
    Rpc.make("Spoil").annotate(Internal, true),
  ),
})

const Charge = Job.make("Charge", { payload: String, run: () => Effect.sleep(10) })

const cart = Actor.implement(Cart, {
  state: Int,
  initial: 0,
  uses: [Item, Charge],
  handlers: {
    Buy: ({ item }, { key }) => Item.send(item).Reserve(key),
    Reserved: ({ item }) => Charge.enqueue(item, { orderBy: item }),
    Paid: (_, cart) => cart.state,
  },
  onResult: {
    Charge: ({ result }, cart) => Effect.asVoid(cart.update((paid) => paid + Number(Result.isSuccess(result)))),
  },
})

const item = Actor.implement(Item, {
  state: Int,
  initial: 0,
  uses: [Cart],
  handlers: {
    Stock: (_, item) =>
      Effect.andThen(item.update((left) => left + 1), item.timer("spoil", { after: "3 days" }).Spoil()),
    *Reserve(buyer, item) {
      const isInStock = oversells ? yield* item.exists : (yield* item.state) > 0
      if (!isInStock) return
      yield* item.update((left) => left - 1)
      yield* Cart.send(buyer).Reserved({ item: item.key })
    },
    Spoil: (_, item) => item.delete,
  },
})

const inStock = Invariant.make(
  "no item is oversold",
  [item],
  ({ actors }) => [...actors].every(({ value }) => value >= 0),
)

if (import.meta.main) main({ services: [cart, item], invariants: [inStock] })
