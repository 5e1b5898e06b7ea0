/** How each bug of the bank harms its users. */
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { TestActor } from "@synod/synod/testing"
import type { Witness } from "../Application.ts"
import { Account, book, type Bug, Clear } from "../bank.ts"
import { alone, apart, finish, keyAt, onPartitions } from "./script.ts"

const keys = { ann: keyAt(Account, 0), bob: keyAt(Account, 1) }

/** Two open accounts. */
const opening = Effect.gen(function* () {
  const account = yield* Account.client
  const ann = account(keys.ann)
  const bob = account(keys.bob)
  yield* Effect.all([ann.Open(), bob.Open()])
  return { ann, bob, total: Effect.zipWith(ann.Balance(), bob.Balance(), (a, b) => a + b) }
})

const cheques = TestActor.use(({ jobs }) => jobs(Clear))

const doublesTransfer = Effect.gen(function* () {
  const { ann, total } = yield* opening
  yield* ann.Deposit({ cents: 100 })
  yield* apart(Effect.andThen(ann.Send({ to: keys.bob, cents: 100 }), Effect.sleep("11 seconds")))
  return (yield* total) !== 100
})

const doublesCheques = Effect.gen(function* () {
  const { ann, total } = yield* opening
  yield* Effect.all([ann.PayInCheque({ cents: 10 }), ann.PayInCheque({ cents: 20 })])
  for (const { payload } of yield* cheques) yield* book(payload)
  yield* finish(yield* cheques, book)
  return (yield* total) !== 30
})

const losesCheque = Effect.gen(function* () {
  const { ann, total } = yield* opening
  yield* ann.PayInCheque({ cents: 10 })
  yield* finish(yield* cheques, book)
  yield* Effect.all([ann.Close({ successor: keys.bob }), ann.Open(), ann.PayInCheque({ cents: 20 })])
  yield* finish(yield* cheques, book)
  return (yield* total) !== 30
})

const neverArrives = Effect.gen(function* () {
  const { ann, bob, total } = yield* opening
  yield* ann.Deposit({ cents: 100 })
  yield* Effect.all([ann.Close({ successor: keys.bob }), bob.Close({ successor: keys.ann })])
  yield* TestClock.adjust("1 second")
  return (yield* total) !== 100
})

export const witnesses: Record<Bug, Witness> = {
  "a transfer is refunded when its answer is late": onPartitions(doublesTransfer),
  "an account remembers only its latest cheque": alone(doublesCheques),
  "a reopened account uses its old numbers again": alone(losesCheque),
  "closed accounts pass money around for ever": alone(neverArrives),
}
