/** An actor per item. A web page may import `Stock`, so move that to a file of its own once you have one. */
import { Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Invariant, ReadOnly } from "@synod/synod"

export class OutOfStock extends Schema.TaggedError<OutOfStock>()("OutOfStock", { left: Schema.Int }) {}

const goods = { count: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 1000 })) }

/** The contract: what callers see. */
export const Stock = Actor.make("Stock", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Add", { payload: goods }),
    Rpc.make("Take", { payload: goods, error: OutOfStock }),
    Rpc.make("Count", { success: Schema.Int }).annotate(ReadOnly, true),
  ),
})

/** The state of one actor, and a handler for each procedure. If a handler fails, nothing has changed. */
export const StockServer = Actor.implement(Stock, {
  state: Schema.Struct({ left: Schema.Int }),
  initial: { left: 0 },
  handlers: {
    *Add({ count }, stock) {
      yield* stock.update(({ left }) => ({ left: left + count }))
    },
    *Take({ count }, stock) {
      const { left } = yield* stock.state
      if (left < count) return yield* new OutOfStock({ left })
      yield* stock.set({ left: left - count })
    },
    *Count(_, stock) {
      return (yield* stock.state).left
    },
  },
})

/** `check` tests these after every call. */
export const invariants = [
  Invariant.make("no count is negative", [StockServer], ({ actors }) => [...actors].every(({ left }) => left >= 0)),
]
