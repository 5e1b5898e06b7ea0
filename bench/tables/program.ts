/**
 * An actor with an indexed table, and the program that serves it.
 *
 * @module
 */
import { Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, ReadOnly, Table } from "@synod/synod"
import { main } from "@synod/synod/cli"

const Order = Schema.Struct({ id: Schema.Int, customer: Schema.String, cents: Schema.Int, note: Schema.String })

/** The rows that one call adds, and those that one range reads. */
export const rowsPerCall = 1000
export const rowsPerRange = 100

/** The ids ascend, and the customers have no order. So neighbours in the index are far apart in the table. */
export const orderOf = (id: number): typeof Order.Type => ({
  id,
  customer: (Math.imul(id, 0x9E3779B1) >>> 0).toString(36),
  cents: id % 20_000,
  note: `Order ${id}: leave it with the neighbour if nobody is at home`,
})

export const Shop = Actor.make("Shop", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Fill", { payload: { from: Schema.Int } }),
    Rpc.make("Visit", { success: Schema.Int }),
    Rpc.make("ById", { payload: { gte: Schema.Int }, success: Schema.Array(Order) }).annotate(ReadOnly, true),
    Rpc.make("ByCustomer", { payload: { gte: Schema.String }, success: Schema.Array(Order) }).annotate(ReadOnly, true),
  ),
})

const ShopServer = Actor.implement(Shop, {
  state: Schema.Int,
  initial: 0,
  tables: { orders: Table.schema(Order, { key: "id", indexes: { customer: "customer" } }) },
  handlers: {
    *Fill({ from }, shop) {
      for (let id = from; id < from + rowsPerCall; id++) yield* shop.orders.set(orderOf(id))
    },
    Visit: (_, shop) => shop.update((visits) => visits + 1),
    ById: ({ gte }, shop) => shop.orders.range({ gte, limit: rowsPerRange }),
    ByCustomer: ({ gte }, shop) => shop.orders.range({ index: "customer", gte, limit: rowsPerRange }),
  },
})

if (import.meta.main) main({ services: [ShopServer] })
