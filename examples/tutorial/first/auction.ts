/** The auction of docs/tutorial.md, before it tells its winner. */
import { Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Internal, ReadOnly } from "@synod/synod"

export class TooLow extends Schema.TaggedError<TooLow>()("TooLow", { price: Schema.Int }) {}
export class Sold extends Schema.TaggedError<Sold>()("Sold", {}) {}

const Status = Schema.Struct({ bidder: Schema.NullOr(Schema.String), price: Schema.Int, isSold: Schema.Boolean })

export const Auction = Actor.make("Auction", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Bid", { payload: { bidder: Schema.String, price: Schema.Int }, error: Schema.Union([TooLow, Sold]) }),
    Rpc.make("Status", { success: Status }).annotate(ReadOnly, true),
    Rpc.make("Close", { payload: { bidder: Schema.String, price: Schema.Int } }).annotate(Internal, true),
  ),
})

export const AuctionServer = Actor.implement(Auction, {
  state: Status,
  initial: { bidder: null, price: 0, isSold: false },
  handlers: {
    *Bid({ bidder, price }, auction) {
      const best = yield* auction.state
      if (best.isSold) return yield* new Sold()
      if (price <= best.price) return yield* new TooLow({ price: best.price })
      yield* auction.set({ bidder, price, isSold: false })
      yield* auction.timer("close", { after: "1 minute" }).Close({ bidder, price })
    },
    Status: (_, auction) => auction.state,
    *Close({ bidder, price }, auction) {
      yield* auction.set({ bidder, price, isSold: true })
    },
  },
})
