/**
 * Two types of actor in two versions. The second renames a field of all their rows.
 *
 * @module
 */
import { Effect, Option, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Migration, ReadOnly, type ReplicatedService, Table } from "@synod/synod"

const rpcs = RpcGroup.make(
  Rpc.make("Fill", { payload: { rows: Schema.Int } }),
  Rpc.make("Add", { success: Schema.Int }),
  Rpc.make("Get", { success: Schema.Int }).annotate(ReadOnly, true),
)

const typeNamed = (name: string) => Actor.make(name, { key: Schema.Int, rpcs })

export type Type = ReturnType<typeof typeNamed>

export const types: ReadonlyArray<Type> = [typeNamed("Buyer"), typeNamed("Seller")]

const Total = Schema.Struct({ total: Schema.Int })
const Cents = Schema.Struct({ cents: Schema.Int })

const first = (type: Type) =>
  Actor.implement(type, {
    tables: { orders: Table.schema(Schema.Struct({ id: Schema.Int, ...Total.fields }), { key: "id" }) },
    handlers: {
      *Fill({ rows }, self) {
        for (let id = 0; id < rows; id++) yield* self.orders.set({ id, total: 0 })
      },
      *Add(_, self) {
        const total = Option.getOrThrow(yield* self.orders.get(0)).total + 1
        return yield* Effect.as(self.orders.set({ id: 0, total }), total)
      },
      Get: (_, self) => Effect.map(self.orders.get(0), (order) => Option.getOrThrow(order).total),
    },
  })

const rename = Migration.rows("cents", {
  table: "state.orders",
  from: Total,
  to: Cents,
  convert: ({ total }) => ({ cents: total }),
})

const second = (type: Type) =>
  Actor.implement(type, {
    tables: { orders: Table.schema(Schema.Struct({ id: Schema.Int, ...Cents.fields }), { key: "id" }) },
    migrations: [rename],
    handlers: {
      Fill: () => Effect.die("the first version fills the tables"),
      *Add(_, self) {
        const cents = Option.getOrThrow(yield* self.orders.get(0)).cents + 1
        return yield* Effect.as(self.orders.set({ id: 0, cents }), cents)
      },
      Get: (_, self) => Effect.map(self.orders.get(0), (order) => Option.getOrThrow(order).cents),
    },
  })

export const versions: Record<"first" | "second", ReadonlyArray<ReplicatedService.Any>> = {
  first: types.map(first),
  second: types.map(second),
}
