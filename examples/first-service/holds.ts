/** Seats that are held for a guest until they are paid, for 15 minutes at most. */
import { Clock, Option, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedService, Table } from "@synod/synod"
import { main } from "@synod/synod/cli"

class SeatTaken extends Schema.TaggedError<SeatTaken>()("SeatTaken", { by: Schema.String }) {}
class NotHeld extends Schema.TaggedError<NotHeld>()("NotHeld", {}) {}

const payload = { seat: Schema.String, guest: Schema.String }
const Seat = Schema.Struct({ ...payload, heldUntil: Schema.optionalKey(Schema.Int) })
const Seats = Table.schema(Seat, { key: "seat", due: "heldUntil" })

export const BoxOffice = ReplicatedService.make("BoxOffice", {
  rpcs: RpcGroup.make(Rpc.make("Hold", { payload, error: SeatTaken }), Rpc.make("Pay", { payload, error: NotHeld })),
  state: Seats,
  initial: Table.empty(Seats),
  changes: Schema.Struct({ seat: Schema.String, is: Schema.Literals(["held", "sold", "free"]) }),
  topics: ({ seat }) => [seat],
  handlers: {
    *Hold(seats, { guest, seat }) {
      const taken = Table.get(seats, seat)
      if (Option.isSome(taken)) return yield* new SeatTaken({ by: taken.value.guest })
      const heldUntil = (yield* Clock.currentTimeMillis) + 15 * 60_000
      return [Table.set(seats, { seat, guest, heldUntil }), undefined, [{ seat, is: "held" }]]
    },
    *Pay(seats, { guest, seat }) {
      if (!Option.exists(Table.get(seats, seat), (held) => held.guest === guest)) return yield* new NotHeld()
      return [Table.set(seats, { seat, guest }), undefined, [{ seat, is: "sold" }]]
    },
  },
  *onDue(seats, { seat }) {
    return [Table.remove(seats, seat), [{ seat, is: "free" }]]
  },
})

export const newsOfRowOne = BoxOffice.watch({ topics: { prefix: "1" } }).pipe(
  Stream.flatMap(({ changes }) => Stream.fromIterable(changes)),
  Stream.map(({ is, seat }) => `${seat} is ${is}`),
)

if (import.meta.main) main({ services: [BoxOffice] })
