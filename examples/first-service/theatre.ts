import { Option, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService, Table } from "@synod/synod"
import { main } from "@synod/synod/cli"

class SeatTaken extends Schema.TaggedError<SeatTaken>()("SeatTaken", { by: Schema.String }) {}
const Booking = Schema.Struct({ seat: Schema.String, guest: Schema.String })
const Bookings = Table.schema(Booking, { key: "seat" })

export const Theatre = ReplicatedService.make("Theatre", {
  rpcs: RpcGroup.make(
    Rpc.make("Book", { payload: Booking, error: SeatTaken }),
    Rpc.make("Seated", { success: Schema.Array(Booking) }).annotate(ReadOnly, true),
  ),
  state: Bookings,
  initial: Table.empty(Bookings),
  handlers: {
    *Book(bookings, booking) {
      const taken = Table.get(bookings, booking.seat)
      if (Option.isSome(taken)) return yield* new SeatTaken({ by: taken.value.guest })
      return [Table.set(bookings, booking), undefined]
    },
    *Seated(bookings) {
      return [bookings, [...bookings]]
    },
  },
})

if (import.meta.main) main({ services: [Theatre] })
