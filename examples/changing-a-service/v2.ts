/**
 * The second version corrects the rounding, and adds an optional field and an index. None of that needs more than the edit,
 * and you can go back to `v1.ts`.
 *
 * @module
 */
import { Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService, Table } from "@synod/synod"
import { main } from "@synod/synod/cli"

const Order = Schema.Struct({
  id: Schema.String,
  customer: Schema.String,
  cents: Schema.Int,
  taxCents: Schema.optionalKey(Schema.Int),
})
const Orders = Table.schema(Order, { key: "id", indexes: { customer: "customer" } })

export const Shop = ReplicatedService.make("Shop", {
  version: "2",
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
      const taxCents = Math.round(netCents * 0.19)
      const order = { id: `order-${Table.size(orders) + 1}`, customer, cents: netCents + taxCents, taxCents }
      return [{ orders: Table.set(orders, order) }, order]
    },
    *OrdersOf(state, { customer }) {
      return [state, [...Table.range(state.orders, { index: "customer", equals: customer })]]
    },
  },
})

if (import.meta.main) main({ services: [Shop] })
