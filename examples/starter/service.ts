/** A replicated service: its procedures, its state, and a handler for each procedure. */
import { Option, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Invariant, ReadOnly, ReplicatedService, Table } from "@synod/synod"

export class OutOfStock extends Schema.TaggedError<OutOfStock>()("OutOfStock", { left: Schema.Int }) {}

const goods = { item: Schema.String, count: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 1000 })) }
const Shelves = Table.schema(Schema.Struct({ item: Schema.String, count: Schema.Int }), { key: ({ item }) => item })

const countOf = (shelves: typeof Shelves.Type, item: string) =>
  Option.getOrUndefined(Table.get(shelves, item))?.count ?? 0

export const Stock = ReplicatedService.make("Stock", {
  rpcs: RpcGroup.make(
    Rpc.make("Add", { payload: goods }),
    Rpc.make("Take", { payload: goods, error: OutOfStock }),
    Rpc.make("Count", { payload: { item: Schema.String }, success: Schema.Int }).annotate(ReadOnly, true),
  ),
  state: Shelves,
  initial: Table.empty(Shelves),
  // A handler takes the state and a payload, and returns the next state and a result.
  handlers: {
    *Add(shelves, { count, item }) {
      return [Table.set(shelves, { item, count: countOf(shelves, item) + count }), undefined]
    },
    *Take(shelves, { count, item }) {
      const left = countOf(shelves, item)
      if (left < count) return yield* new OutOfStock({ left })
      return [Table.set(shelves, { item, count: left - count }), undefined]
    },
    *Count(shelves, { item }) {
      return [shelves, countOf(shelves, item)]
    },
  },
})

/** `simulate` checks these after every call. */
export const invariants = [
  Invariant.make("no count is negative", [Stock], (shelves) => [...shelves].every(({ count }) => count >= 0)),
]
