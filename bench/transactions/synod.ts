/**
 * Transfers between two clusters, written as a user would write them.
 *
 * @module
 */
import { Array as Arr, Duration, Effect, Layer, Number, type Scope } from "effect"
import { Transaction, WebSocketClient } from "../../src/mod.ts"
import { Bank } from "../../src/testing/builtin/bank/Bank.ts"
import { accounts, type Banks, type Both, opening } from "./Banks.ts"

/** A transfer waits as long as it must, as it does on PostgreSQL. Its latency shows how long that was. */
const patient: Transaction.Options = { retryFor: Duration.infinity }

const open = Effect.fnUntraced(function* (urls: ReadonlyArray<string>) {
  const context = yield* Layer.build(WebSocketClient.layer({ urls, timeout: "1 minute" }))
  const bank = yield* Effect.provideContext(Bank.client, context)
  yield* Effect.forEach(
    Arr.range(0, accounts - 1),
    (account) => bank.Open({ account: `${account}`, balance: opening }),
    { concurrency: 256, discard: true },
  )
  return { ...bank, total: Effect.map(bank.Range({}), (balances) => Number.sumAll(Object.values(balances))) }
})

/** Withdraws first and deposits then. So transfers in opposite directions can deadlock, and one of them runs again. */
export const openSynod: (urls: Both<string>) => Effect.Effect<Banks, unknown, Scope.Scope> = Effect.fnUntraced(
  function* (urls) {
    const [paris, tokyo] = [yield* open(urls.paris.split(",")), yield* open(urls.tokyo.split(","))]
    return {
      transfer: ({ account, amount }) => {
        const [from, to] = amount > 0 ? [paris, tokyo] : [tokyo, paris]
        const payment = { account: `${account}`, amount: Math.abs(amount) }
        let attempts = 0
        return Transaction.run(
          Effect.gen(function* () {
            attempts++
            yield* from.Withdraw(payment)
            yield* to.Deposit(payment)
            return attempts
          }),
          patient,
        )
      },
      totals: Effect.all({ paris: paris.total, tokyo: tokyo.total }),
    }
  },
)
