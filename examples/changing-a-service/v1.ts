/**
 * The first version of a shop. It has a bug: it rounds the tax down.
 * Run it with `deno run -A examples/changing-a-service/v1.ts start`, and then `v2.ts` and `v3.ts` on the same data.
 *
 * @module
 */
import { Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService, Table } from "@synod/synod"
import { main } from "@synod/synod/cli"

const Order = Schema.Struct({ id: Schema.String, customer: Schema.String, cents: Schema.Int })
const Orders = Table.schema(Order, { key: "id" })

export const Shop = ReplicatedService.make("Shop", {
  version: "1",
  rpcs: RpcGroup.make(
    Rpc.make("Place", { payload: { customer: Schema.String, netCents: Schema.Int }, success: Order }),
    Rpc.make("OrdersOf", { payload: { customer: Schema.String }, success: Schema.Array(Order) }).annotate(
      ReadOnly,
      true,
    ),
  ),
  state: Schema.Struct({ orders: Orders }),
  initial: { orders: Table.empty(Orders) },
  handlers: {
    *Place({ orders }, { customer, netCents }) {
      const order = { id: `order-${Table.size(orders) + 1}`, customer, cents: Math.floor(netCents * 1.19) }
      return [{ orders: Table.set(orders, order) }, order]
    },
    *OrdersOf(state, { customer }) {
      return [state, [...state.orders].filter((order) => order.customer === customer)]
    },
  },
})

if (import.meta.main) main({ services: [Shop] })
