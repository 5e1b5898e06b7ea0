/**
 * The third version stores the net price in place of the total, so the old rows need a migration. Its clients notice nothing.
 *
 * @module
 */
import { Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Migration, ReadOnly, ReplicatedService, Table } from "@synod/synod"
import { main } from "@synod/synod/cli"

const Row = Schema.Struct({ id: Schema.String, customer: Schema.String, netCents: Schema.Int, taxCents: Schema.Int })
const Orders = Table.schema(Row, { key: "id", indexes: { customer: "customer" } })

const Order = Schema.Struct({ ...Row.fields, cents: Schema.Int })
const withTotal = (row: typeof Row.Type) => ({ ...row, cents: row.netCents + row.taxCents })

const splitPrices = Migration.rows("split prices", {
  table: "state.orders",
  from: Schema.Struct({ cents: Schema.Int, taxCents: Schema.optionalKey(Schema.Int) }),
  to: Schema.Struct({ netCents: Schema.Int, taxCents: Schema.Int }),
  convert: ({ cents, taxCents = cents - Math.ceil(cents / 1.19) }) => ({ netCents: cents - taxCents, taxCents }),
})

export const Shop = ReplicatedService.make("Shop", {
  migrations: [splitPrices],
  version: "3",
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
      const row = { id: `order-${Table.size(orders) + 1}`, customer, netCents, taxCents: Math.round(netCents * 0.19) }
      return [{ orders: Table.set(orders, row) }, withTotal(row)]
    },
    *OrdersOf(state, { customer }) {
      return [state, Array.from(Table.range(state.orders, { index: "customer", equals: customer }), withTotal)]
    },
  },
})

if (import.meta.main) main({ services: [Shop] })
