/**
 * The bank on which the test tools run transactions. `Checking.Models.bank` is its model.
 *
 * @module
 */
import { Option, Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Table from "../../../model/Table.ts"
import * as ReplicatedService from "../../../replicated/ReplicatedService.ts"

/** An account does not exist, or holds less than was asked for. */
export class Overdrawn extends Schema.TaggedError<Overdrawn>()("Overdrawn", { account: Schema.String }) {}

const account = Schema.String
const text = Schema.optionalKey(Schema.String)

const Account = Schema.Struct({ account, balance: Schema.Natural })
export type Account = typeof Account.Type

const Payment = Schema.Struct({ account, amount: Schema.Natural, memo: text })
/** A deposit or a withdrawal. Its change repeats the `memo`, so that a watch can tell who made it. */
export type Payment = typeof Payment.Type

const Change = Schema.Struct({ ...Account.fields, amount: Schema.Int, memo: text })
/** A payment, and the balance after it. The amount of a withdrawal is negative. */
export type Change = typeof Change.Type

/** Whole amounts of money, by account. */
export type Balances = { readonly [account: string]: number }

export type Accounts = Table.Table<Account, string>
const Accounts = Table.schema(Account, { key: ({ account }) => account })

const Procedures = RpcGroup.make(
  Rpc.make("Open", { payload: Account.fields }),
  Rpc.make("Deposit", { payload: Payment.fields }),
  Rpc.make("Withdraw", { payload: Payment.fields, error: Overdrawn }),
  Rpc.make("Balance", { payload: { account }, success: Schema.NullOr(Schema.Int) })
    .annotate(ReplicatedService.ReadOnly, true),
  Rpc.make("Range", {
    payload: { from: text, to: text },
    success: Schema.Record(account, Schema.Int),
  }).annotate(ReplicatedService.ReadOnly, true),
)
/** The procedures of the bank. */
export type Procedures = RpcGroup.Rpcs<typeof Procedures>

const balanceOf = (accounts: Accounts, account: string): number | null =>
  Option.getOrNull(Table.get(accounts, account))?.balance ?? null

const book = (accounts: Accounts, change: Change): ReplicatedService.Outcome<Accounts, void, Change> => [
  Table.set(accounts, { account: change.account, balance: change.balance }),
  undefined,
  [change],
]

/**
 * A bank with its accounts in a table.
 *
 * - `Open` leaves an existing account as it is, so it can be repeated.
 * - `Deposit` opens the account if necessary.
 * - `Balance` returns `null` if there is no such account.
 * - `Range` includes `from` and excludes `to`.
 */
export const Bank: ReplicatedService.ReplicatedService<Procedures, Accounts, Change> = ReplicatedService.make("Bank", {
  rpcs: Procedures,
  state: Accounts,
  initial: Table.empty(Accounts),
  changes: Change,
  handlers: {
    *Open(accounts, opened) {
      if (Table.has(accounts, opened.account)) return [accounts, undefined]
      return book(accounts, { ...opened, amount: opened.balance })
    },
    *Deposit(accounts, payment) {
      return book(accounts, { ...payment, balance: (balanceOf(accounts, payment.account) ?? 0) + payment.amount })
    },
    *Withdraw(accounts, payment) {
      const { account, amount } = payment
      const balance = balanceOf(accounts, account)
      if (balance === null || balance < amount) return yield* new Overdrawn({ account })
      return book(accounts, { ...payment, amount: 0 - amount, balance: balance - amount })
    },
    *Balance(accounts, { account }) {
      return [accounts, balanceOf(accounts, account)]
    },
    *Range(accounts, { from, to }) {
      const found = Array.from(Table.range(accounts, { gte: from, lt: to }), (row) => [row.account, row.balance])
      return [accounts, Object.fromEntries(found)]
    },
  },
})
