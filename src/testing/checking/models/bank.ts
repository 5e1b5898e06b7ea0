/**
 * A bank with named accounts. A transfer is a transaction of a withdrawal and a deposit.
 *
 * @module
 */
import { Equal, Schema } from "effect"
import { answers, type Model, refused } from "../Model.ts"
import { describeCall } from "./Value.ts"

/** Whole amounts of money, by account. */
export type Balances = { readonly [account: string]: number }

/** The operations of a bank. A range includes `from` and excludes `to`; a missing bound does not limit it. */
export type BankInput =
  | { readonly _tag: "Deposit"; readonly account: string; readonly amount: number }
  | { readonly _tag: "Withdraw"; readonly account: string; readonly amount: number }
  | { readonly _tag: "Balance"; readonly account: string }
  | { readonly _tag: "Range"; readonly from?: string; readonly to?: string }

/** The output of an operation. */
export type BankOutput = Balances | number | boolean | null

type Accounts = ReadonlyMap<string, number>

const account = Schema.String
const amount = Schema.Natural
const bound = Schema.optionalKey(Schema.String)

const sorted = (accounts: Accounts) => [...accounts].sort(([a], [b]) => a < b ? -1 : 1)

const step = (accounts: Accounts, input: BankInput, output: BankOutput | undefined): ReadonlyArray<Accounts> => {
  if (input._tag === "Range") {
    const { from = "", to } = input
    const found = [...accounts].filter(([name]) => from <= name && (to === undefined || name < to))
    return output === undefined || Equal.equals(output, Object.fromEntries(found)) ? [accounts] : refused
  }
  const balance = accounts.get(input.account)
  switch (input._tag) {
    case "Balance":
      return answers(output, balance ?? null, accounts)
    case "Deposit":
      return answers(output, null, new Map(accounts).set(input.account, (balance ?? 0) + input.amount))
    case "Withdraw":
      if (balance === undefined || balance < input.amount) return answers(output, false, accounts)
      return answers(output, true, new Map(accounts).set(input.account, balance - input.amount))
  }
}

/**
 * A bank that starts with these balances. A deposit opens the account if necessary, and returns `null`. A withdrawal
 * returns whether the account had enough, and changes nothing if not. `Balance` returns `null` if there is no such
 * account, and `Range` the `Balances` of the accounts within its bounds.
 */
export const bank = (initial: Balances): Model<ReadonlyMap<string, number>, BankInput, BankOutput> => ({
  name: "bank",
  input: Schema.Union([
    Schema.TaggedStruct("Deposit", { account, amount }),
    Schema.TaggedStruct("Withdraw", { account, amount }),
    Schema.TaggedStruct("Balance", { account }),
    Schema.TaggedStruct("Range", { from: bound, to: bound }),
  ]),
  output: Schema.Union([Schema.Record(Schema.String, Schema.Int), Schema.Int, Schema.Boolean, Schema.Null]),
  initial: new Map(Object.entries(initial)),
  step,
  key: (accounts) => JSON.stringify(sorted(accounts)),
  describe: (input, output) => {
    switch (input._tag) {
      case "Deposit":
        return describeCall(`deposit ${input.amount} to ${input.account}`, output)
      case "Withdraw":
        return describeCall(`withdraw ${input.amount} from ${input.account}`, output)
      case "Balance":
        return describeCall(`balance of ${input.account}`, output, "nothing")
      case "Range":
        return describeCall(`range ${input.from ?? ""}..${input.to ?? ""}`, output)
    }
  },
  show: (accounts) => JSON.stringify(Object.fromEntries(sorted(accounts))),
  isRead: ({ _tag }) => _tag === "Balance" || _tag === "Range",
})
