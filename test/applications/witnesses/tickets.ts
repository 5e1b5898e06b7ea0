/** How each bug of the ticket shop harms its users. */
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { JobFailed } from "@synod/synod"
import { TestActor, TestCluster } from "@synod/synod/testing"
import type { Witness } from "../Application.ts"
import { type Bug, Charge, charge, Declined, Order, payBack, Payment, Refund, Show } from "../tickets.ts"
import { alone, apart, finish, keyAt, onPartitions, settle } from "./script.ts"

const keys = { show: keyAt(Show, 0), order: keyAt(Order, 1) }

/** A show with two seats, and an order. */
const opening = Effect.gen(function* () {
  const show = (yield* Show.client)(keys.show)
  const order = (yield* Order.client)(keys.order)
  yield* show.Open({ seats: 2 })
  return { show, order, reserve: (seats: number) => order.Reserve({ show: keys.show, seats }) }
})

const chargeAll = Effect.flatMap(
  TestCluster.jobs(Charge),
  (jobs) => finish(jobs, ({ payment }) => charge(payment, true)),
)

const firstPayment = Effect.flatMap(Payment.client, (of) => of(`${keys.order}/1`).Status())

const paysForNoSeats = Effect.gen(function* () {
  const { order, reserve, show } = yield* opening
  yield* apart(Effect.all([reserve(2), order.Cancel(), reserve(3)]))
  yield* Effect.ignore(order.Pay({ card: "4242" }))
  yield* Effect.andThen(chargeAll, settle)
  return (yield* order.Status()) === "paid" && (yield* show.Tickets()).length === 0
})

const holdsForDays = Effect.gen(function* () {
  const { order, reserve, show } = yield* opening
  yield* reserve(2)
  yield* order.Pay({ card: "4000" })
  for (const job of yield* (yield* TestActor).jobs(Charge)) yield* job.fail(new Declined())
  yield* TestClock.adjust("10 days")
  return (yield* show.Tickets()).length > 0
})

const isChargedForNothing = Effect.gen(function* () {
  const { order, reserve } = yield* opening
  const { jobs } = yield* TestActor
  yield* reserve(2)
  yield* order.Pay({ card: "4242" })
  for (const job of yield* jobs(Charge)) {
    yield* charge(job.payload.payment, true)
    yield* job.fail(new JobFailed({ message: "the answer was lost" }))
  }
  yield* finish(yield* jobs(Refund), ({ payment }) => payBack(payment))
  yield* TestClock.adjust("10 days")
  return (yield* order.Status()) === "empty" && (yield* firstPayment) === "charged"
})

const getsInForFree = Effect.gen(function* () {
  const { order, reserve, show } = yield* opening
  yield* Effect.andThen(reserve(2), settle)
  yield* order.Pay({ card: "4242" })
  yield* Effect.andThen(chargeAll, settle)
  yield* apart(Effect.andThen(order.Return(), show.Admit({ order: keys.order })))
  yield* finish(yield* TestCluster.jobs(Refund), ({ payment }) => payBack(payment))
  return (yield* firstPayment) === "refunded"
})

export const witnesses: Record<Bug, Witness> = {
  "an order takes the answer to its earlier reservation": onPartitions(paysForNoSeats),
  "seats stay held after a declined card": alone(holdsForDays),
  "a charge without an answer counts as declined": alone(isChargedForNothing),
  "a return is refunded before the show agrees": onPartitions(getsInForFree),
}
