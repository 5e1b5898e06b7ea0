/** A booking with a race: its charge may succeed after its hold has lapsed. `check` finds that. */
import { Effect, Result, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Internal, Invariant, Job } from "@synod/synod"
import { main } from "@synod/synod/cli"

class TooLate extends Schema.TaggedError<TooLate>()("TooLate", {}) {}
class Declined extends Schema.TaggedError<Declined>()("Declined", {}) {}

const Booking = Actor.make("Booking", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Hold", { error: TooLate }),
    Rpc.make("Pay", { payload: { card: Schema.String }, error: TooLate }),
    Rpc.make("Lapse").annotate(Internal, true),
  ),
})

const Charge = Job.make("Charge", {
  payload: Schema.Struct({ card: Schema.String }),
  error: Declined,
  run: Effect.fn(function* ({ card }, { id }) {
    const request = { method: "POST", headers: { "idempotency-key": id }, body: card }
    const { ok } = yield* Effect.tryPromise(() => fetch("https://payments.example/charges", request))
    if (!ok) return yield* new Declined()
  }),
})

const BookingServer = Actor.implement(Booking, {
  state: Schema.Struct({ status: Schema.Literals(["free", "held", "paying", "sold"]), isPaid: Schema.Boolean }),
  initial: { status: "free", isPaid: false },
  uses: [Charge],
  handlers: {
    *Hold(_, booking) {
      if ((yield* booking.state).status !== "free") return yield* new TooLate()
      yield* booking.update((state) => ({ ...state, status: "held" }))
      yield* booking.timer("hold", { after: "10 minutes" }).Lapse()
    },
    *Pay({ card }, booking) {
      if ((yield* booking.state).status !== "held") return yield* new TooLate()
      yield* booking.update((state) => ({ ...state, status: "paying" }))
      yield* Charge.enqueue({ card })
    },
    *Lapse(_, booking) {
      yield* booking.update((state) => ({ ...state, status: "free" }))
    },
  },
  onResult: {
    *Charge({ result }, booking) {
      if (Result.isFailure(result)) return
      const { status } = yield* booking.state
      yield* booking.set({ status: status === "paying" ? "sold" : status, isPaid: true })
      yield* booking.cancel("hold")
    },
  },
})

export const services = [BookingServer]

export const invariants = [
  Invariant.atRest(
    "a paid booking is sold",
    [BookingServer],
    ({ actors }) => [...actors].every(({ isPaid, status }) => !isPaid || status === "sold"),
  ),
]

export const standIns = [
  Job.standIn(Charge, ({ card }) => card === "stolen" ? Effect.fail(new Declined()) : Effect.void),
]

const scenarios = {
  "a stolen card": Effect.gen(function* () {
    const booking = (yield* Booking.client)("1A")
    yield* booking.Hold()
    yield* booking.Pay({ card: "stolen" })
  }),
}

if (import.meta.main) main({ services, invariants, standIns, scenarios })
