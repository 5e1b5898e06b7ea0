/** A bidder keeps the items that it has won, and gets a mail for each. */
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Internal, Job, ReadOnly, Table } from "@synod/synod"

const Purchase = Schema.Struct({ item: Schema.String, price: Schema.Int })

export const Bidder = Actor.make("Bidder", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Win", { payload: Purchase }).annotate(Internal, true),
    Rpc.make("Purchases", { success: Schema.Array(Purchase) }).annotate(ReadOnly, true),
  ),
})

const Mail = Job.make("Mail", {
  payload: Schema.Struct({ to: Schema.String, text: Schema.String }),
  run: ({ text, to }) => Effect.log(`mail to ${to}: ${text}`),
})

export const BidderServer = Actor.implement(Bidder, {
  tables: { purchases: Table.schema(Purchase, { key: "item" }) },
  uses: [Mail],
  handlers: {
    *Win({ item, price }, bidder) {
      yield* bidder.purchases.set({ item, price })
      yield* Mail.enqueue({ to: bidder.key, text: `You have won the ${item} for ${price}.` })
    },
    Purchases: (_, bidder) => bidder.purchases.range({ limit: 100 }),
  },
})
