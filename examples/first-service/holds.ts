/** Seats that are held for a guest until they are paid, for 15 minutes at most. */
import { Clock, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedService } from "@synod/synod"
import { main } from "@synod/synod/cli"

class SeatTaken extends Schema.TaggedError<SeatTaken>()("SeatTaken", { by: Schema.String }) {}
class NotHeld extends Schema.TaggedError<NotHeld>()("NotHeld", {}) {}

const Seat = Schema.Struct({ guest: Schema.String, heldUntil: Schema.optionalKey(Schema.Int) })
const payload = { seat: Schema.String, guest: Schema.String }

export const BoxOffice = ReplicatedService.make("BoxOffice", {
  rpcs: RpcGroup.make(Rpc.make("Hold", { payload, error: SeatTaken }), Rpc.make("Pay", { payload, error: NotHeld })),
  state: Schema.Record(Schema.String, Seat),
  initial: {},
  handlers: {
    *Hold(seats, { guest, seat }) {
      const taken = seats[seat]
      if (taken !== undefined) return yield* new SeatTaken({ by: taken.guest })
      const heldUntil = (yield* Clock.currentTimeMillis) + 15 * 60_000
      return [{ ...seats, [seat]: { guest, heldUntil } }, undefined]
    },
    *Pay(seats, { guest, seat }) {
      if (seats[seat]?.guest !== guest) return yield* new NotHeld()
      return [{ ...seats, [seat]: { guest } }, undefined]
    },
  },
  deadlines: {
    next: (seats) => Object.values(seats).flatMap(({ heldUntil }) => heldUntil ?? []).toSorted((a, b) => a - b)[0],
    *onDue(seats) {
      const now = yield* Clock.currentTimeMillis
      return [Object.fromEntries(Object.entries(seats).filter(([, { heldUntil = Infinity }]) => heldUntil > now))]
    },
  },
})

if (import.meta.main) main({ services: [BoxOffice] })
