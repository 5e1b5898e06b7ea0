/** A ticket shop. An order holds seats of a show for ten minutes, pays for them by card, and may return them until they are used. */
import { Effect, Option, Random, Result, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Internal, Invariant, Job, ReadOnly, Table } from "@synod/synod"
import { apiKey, checkKey, outside, type Program, refuse, Refused } from "./Application.ts"

export type Bug =
  | "an order takes the answer to its earlier reservation"
  | "seats stay held after a declined card"
  | "a charge without an answer counts as declined"
  | "a return is refunded before the show agrees"

const Seats = Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 500 }))
const order = Schema.String
const round = Schema.Int

const Ticket = Schema.Struct({ order, seats: Seats, status: Schema.Literals(["held", "sold", "used"]) })

export const Show = Actor.make("Show", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Open", { payload: { seats: Seats }, error: Refused }),
    Rpc.make("Admit", { payload: { order }, error: Refused }),
    Rpc.make("Tickets", { success: Schema.Array(Ticket) }).annotate(ReadOnly, true),
    Rpc.make("Hold", { payload: { order, round, seats: Seats } }).annotate(Internal, true),
    Rpc.make("Release", { payload: { order } }).annotate(Internal, true),
    Rpc.make("Sell", { payload: { order } }).annotate(Internal, true),
    Rpc.make("TakeBack", { payload: { order } }).annotate(Internal, true),
  ),
})

const Status = Schema.Literals(["empty", "reserving", "held", "paying", "paid", "returning", "used"])

export const Order = Actor.make("Order", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Reserve", { payload: { show: Schema.String, seats: Seats }, error: Refused }),
    Rpc.make("Cancel", { error: Refused }),
    Rpc.make("Pay", { payload: { card: Schema.String }, error: Refused }),
    Rpc.make("Return", { error: Refused }),
    Rpc.make("Status", { success: Status }).annotate(ReadOnly, true),
    Rpc.make("Answer", { payload: { round, isHeld: Schema.Boolean } }).annotate(Internal, true),
    Rpc.make("Lapse").annotate(Internal, true),
    Rpc.make("TakenBack").annotate(Internal, true),
    Rpc.make("Used").annotate(Internal, true),
  ),
})

export class Declined extends Schema.TaggedError<Declined>()("Declined", {}) {}

const PaymentStatus = Schema.Literals(["new", "charged", "declined", "refunded"])

/** Stands for the card company. It decides each payment once, and a refund also bars a charge that comes late. */
export const Payment = Actor.make("Payment", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Charge", {
      payload: { apiKey: Schema.String, isCovered: Schema.Boolean },
      success: PaymentStatus,
      error: Refused,
    }),
    Rpc.make("Refund", { payload: { apiKey: Schema.String }, error: Refused }),
    Rpc.make("Status", { success: PaymentStatus }).annotate(ReadOnly, true),
  ),
})

export const Charge = Job.make("Charge", {
  payload: Schema.Struct({ payment: Schema.String, card: Schema.String }),
  error: Declined,
  run: outside,
})

export const Refund = Job.make("Refund", { payload: Schema.Struct({ payment: Schema.String }), run: outside })

const PaymentServer = Actor.implement(Payment, {
  state: Schema.Struct({ status: PaymentStatus }),
  initial: { status: "new" },
  handlers: {
    *Charge({ apiKey, isCovered }, payment) {
      yield* checkKey(apiKey)
      if ((yield* payment.state).status === "new") yield* payment.set({ status: isCovered ? "charged" : "declined" })
      return (yield* payment.state).status
    },
    Refund: ({ apiKey }, payment) => Effect.andThen(checkKey(apiKey), payment.set({ status: "refunded" })),
    Status: (_, payment) => Effect.map(payment.state, ({ status }) => status),
  },
})

const seatsIn = (tickets: ReadonlyArray<typeof Ticket.Type>) => tickets.reduce((sum, { seats }) => sum + seats, 0)

const ShowServer = Actor.implement(Show, {
  state: Schema.Struct({ capacity: Schema.Int }),
  initial: { capacity: 0 },
  tables: { tickets: Table.schema(Ticket, { key: "order" }) },
  uses: [Order],
  handlers: {
    *Open({ seats }, show) {
      if ((yield* show.state).capacity > 0) return yield* refuse("it is on sale already")
      yield* show.set({ capacity: seats })
    },
    *Admit({ order }, show) {
      const ticket = yield* show.tickets.get(order)
      if (Option.isNone(ticket) || ticket.value.status !== "sold") return yield* refuse("no valid ticket")
      yield* show.tickets.set({ ...ticket.value, status: "used" })
      yield* Order.send(order).Used()
    },
    Tickets: (_, show) => show.tickets.range(),
    *Hold({ order, round, seats }, show) {
      const isHeld = seatsIn(yield* show.tickets.range()) + seats <= (yield* show.state).capacity
      if (isHeld) yield* show.tickets.set({ order, seats, status: "held" })
      yield* Order.send(order).Answer({ round, isHeld })
    },
    Release: ({ order }, show) => show.tickets.remove(order),
    Sell: ({ order }, show) => show.tickets.modify(order, (ticket) => ({ ...ticket, status: "sold" })),
    *TakeBack({ order }, show) {
      if (!Option.exists(yield* show.tickets.get(order), ({ status }) => status === "sold")) return
      yield* show.tickets.remove(order)
      yield* Order.send(order).TakenBack()
    },
  },
})

const State = Schema.Struct({ status: Status, show: Schema.String, seats: Schema.Int, round, payments: Schema.Int })
type Self = Actor.Self<typeof Order, typeof State.Type>

const paymentOf = (order: string, { payments }: typeof State.Type) => `${order}/${payments}`

const become = (order: Self, status: typeof Status.Type) => order.update((state) => ({ ...state, status }))

const expect = Effect.fnUntraced(function* (order: Self, ...allowed: ReadonlyArray<typeof Status.Type>) {
  const state = yield* order.state
  return allowed.includes(state.status) ? state : yield* refuse(`the order is ${state.status}`)
})

const hold = (order: Self) =>
  Effect.andThen(become(order, "held"), order.timer("hold", { after: "10 minutes" }).Lapse())

const release = Effect.fnUntraced(function* (order: Self) {
  const { show } = yield* become(order, "empty")
  yield* order.cancel("hold")
  yield* Show.send(show).Release({ order: order.key })
})

const refund = (order: Self) =>
  Effect.flatMap(become(order, "empty"), (state) => Refund.enqueue({ payment: paymentOf(order.key, state) }))

const orderServer = (bug: Bug | undefined) =>
  Actor.implement(Order, {
    state: State,
    initial: { status: "empty", show: "", seats: 0, round: 0, payments: 0 },
    uses: [Show, Charge, Refund],
    handlers: {
      *Reserve({ seats, show }, order) {
        const state = yield* expect(order, "empty")
        const round = state.round + 1
        yield* order.set({ ...state, status: "reserving", show, seats, round })
        yield* Show.send(show).Hold({ order: order.key, round, seats })
      },
      Cancel: (_, order) => Effect.andThen(expect(order, "reserving", "held"), release(order)),
      *Pay({ card }, order) {
        yield* expect(order, "held")
        yield* order.cancel("hold")
        const state = yield* order.update((state) => ({ ...state, status: "paying", payments: state.payments + 1 }))
        yield* Charge.enqueue({ payment: paymentOf(order.key, state), card })
      },
      *Return(_, order) {
        const { show } = yield* expect(order, "paid")
        yield* become(order, "returning")
        yield* Show.send(show).TakeBack({ order: order.key })
        if (bug === "a return is refunded before the show agrees") yield* refund(order)
      },
      Status: (_, order) => Effect.map(order.state, ({ status }) => status),
      *Answer({ isHeld, round }, order) {
        const state = yield* order.state
        const isCurrent = round === state.round || bug === "an order takes the answer to its earlier reservation"
        if (state.status !== "reserving" || !isCurrent) return
        yield* isHeld ? hold(order) : become(order, "empty")
      },
      Lapse: (_, order) => release(order),
      *TakenBack(_, order) {
        if ((yield* order.state).status === "returning") yield* refund(order)
      },
      *Used(_, order) {
        if (["paid", "returning"].includes((yield* order.state).status)) yield* become(order, "used")
      },
    },
    onResult: {
      *Charge({ payload: { payment }, result }, order) {
        if (Result.isSuccess(result)) {
          const { show } = yield* become(order, "paid")
          return yield* Show.send(show).Sell({ order: order.key })
        }
        const mayBeCharged = result.failure._tag === "JobFailed"
        if (mayBeCharged && bug !== "a charge without an answer counts as declined") yield* Refund.enqueue({ payment })
        yield* !mayBeCharged && bug === "seats stay held after a declined card" ? become(order, "held") : hold(order)
      },
      Refund: ({ payload, result }) => Result.isFailure(result) ? Refund.enqueue(payload) : Effect.void,
    },
  })

const invariantsOf = (OrderServer: ReturnType<typeof orderServer>) => [
  Invariant.make(
    "no show is oversold",
    [ShowServer],
    ({ actors, tickets }) =>
      [...actors].every(({ actor, capacity }) => seatsIn([...tickets].filter((it) => it.actor === actor)) <= capacity),
  ),
  Invariant.make(
    "a paid order has its seats",
    [OrderServer, ShowServer],
    (orders, { tickets }) =>
      [...orders.actors].filter(({ status }) => status === "paid").every(({ actor, seats, show }) =>
        [...tickets].some((ticket) => ticket.actor === show && ticket.order === actor && ticket.seats === seats)
      ),
  ),
  Invariant.atRest(
    "every hold ends",
    [ShowServer],
    ({ tickets }) => [...tickets].every(({ status }) => status !== "held"),
  ),
  Invariant.atRest(
    "there are as many charges as tickets",
    [ShowServer, PaymentServer],
    ({ tickets }, payments) =>
      [...tickets].filter(({ status }) => status !== "held").length ===
        [...payments.actors].filter(({ status }) => status === "charged").length,
  ),
]

/** One attempt at a charge. */
export const charge = Effect.fnUntraced(function* (payment: string, isCovered: boolean) {
  const status = yield* (yield* Payment.client)(payment).Charge({ apiKey, isCovered })
  if (status !== "charged") return yield* new Declined()
})

/** One attempt at a refund. */
export const payBack = (payment: string) => Effect.flatMap(Payment.client, (of) => of(payment).Refund({ apiKey }))

const standIns = [
  Job.standIn(Charge, ({ payment }) => Effect.flatMap(Random.next, (drawn) => charge(payment, drawn < 0.7))),
  Job.standIn(Refund, ({ payment }) => payBack(payment)),
]

export const program = (bug?: Bug): Program => {
  const OrderServer = orderServer(bug)
  return { services: [ShowServer, OrderServer, PaymentServer], invariants: invariantsOf(OrderServer), standIns }
}
