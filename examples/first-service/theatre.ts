import { Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService } from "@synod/synod"
import { main } from "@synod/synod/cli"

class SeatTaken extends Schema.TaggedError<SeatTaken>()("SeatTaken", { by: Schema.String }) {}

const Guests = Schema.Record(Schema.String, Schema.String)

export const Theatre = ReplicatedService.make("Theatre", {
  rpcs: RpcGroup.make(
    Rpc.make("Book", { payload: { seat: Schema.String, guest: Schema.String }, error: SeatTaken }),
    Rpc.make("Seated", { success: Guests }).annotate(ReadOnly, true),
  ),
  state: Guests,
  initial: {},
  handlers: {
    *Book(guests, { guest, seat }) {
      const by = guests[seat]
      if (by !== undefined) return yield* new SeatTaken({ by })
      return [{ ...guests, [seat]: guest }, undefined]
    },
    *Seated(guests) {
      return [guests, guests]
    },
  },
})

if (import.meta.main) main({ services: [Theatre] })
