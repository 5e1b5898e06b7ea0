/** A service like a user's, with every kind of procedure that HTTP treats differently. */
import { Effect, Schema } from "effect"
import * as OpenApi from "effect/http-api/OpenApi"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService } from "../../../src/mod.ts"

class SeatTaken extends Schema.TaggedError<SeatTaken>()("SeatTaken", { by: Schema.String }) {
  override get message(): string {
    return `${this.by} has this seat`
  }
}
class NoSeat extends Schema.TaggedError<NoSeat>()("NoSeat", {}, { httpApiStatus: 404 }) {}

const Booking = Schema.Struct({ seat: Schema.String, guest: Schema.String })

export const Theatre = ReplicatedService.make("Theatre", {
  rpcs: RpcGroup.make(
    Rpc.make("Book", { payload: Booking, error: Schema.Union([SeatTaken, NoSeat]) })
      .annotate(OpenApi.Description, "Books a free seat."),
    Rpc.make("Donate", { payload: { cents: Schema.BigInt }, success: Schema.BigInt }),
    Rpc.make("Seated", { success: Schema.Array(Booking) }).annotate(ReadOnly, true),
    Rpc.make("Burn"),
  ),
  state: Schema.Struct({ bookings: Schema.Array(Booking), cents: Schema.BigInt }),
  initial: { bookings: [], cents: 0n },
  changes: Booking,
  topics: ({ seat }) => [seat],
  handlers: {
    *Book(state, booking) {
      if (!/^\d[A-Z]$/.test(booking.seat)) return yield* new NoSeat()
      const taken = state.bookings.find(({ seat }) => seat === booking.seat)
      if (taken !== undefined) return yield* new SeatTaken({ by: taken.guest })
      return [{ ...state, bookings: [...state.bookings, booking] }, undefined, [booking]]
    },
    *Donate(state, { cents }) {
      return [{ ...state, cents: state.cents + cents }, state.cents + cents]
    },
    *Seated(state) {
      return [state, state.bookings]
    },
    *Burn() {
      return yield* Effect.die(new Error("the safe's code is 1234"))
    },
  },
})
