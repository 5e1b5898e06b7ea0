/**
 * A bank in the key-value stores of two clusters, so that its nodes need no service of their own. The stores hold the
 * balances, and a receipt for each half of a transfer.
 *
 * @module
 */
import { Effect } from "effect"
import type { Entry, KeyValue } from "../../../services/keyvalue/mod.ts"
import type { Models } from "../../checking/mod.ts"

/** The clusters of the bank. */
export const branches = ["paris", "tokyo"] as const
export type Branch = typeof branches[number]

/** The store of each branch. */
export type Stores = { readonly [branch in Branch]: Effect.Success<typeof KeyValue.client> }

/** An account, and the branch that keeps it. */
export interface Account {
  readonly branch: Branch
  readonly name: string
}

/** Few, so that transfers often meet. */
export const accounts: ReadonlyArray<Account> = branches.flatMap((branch) =>
  Array.from({ length: 8 }, (_, number) => ({ branch, name: `${branch}/${number}` }))
)

/** The balance of an account that no transfer has touched. It has no key yet. */
export const openingBalance = 100

/** An order to move money. */
export interface Transfer {
  readonly id: number
  readonly from: Account
  readonly to: Account
  readonly amount: number
}

/** The beginning of all keys. */
export const prefix = "chaos/"
const [ofBalances, ofReceipts] = [`${prefix}balance/`, `${prefix}receipt/`]

/** The name of the receipt that a transfer leaves in the branch of one of its accounts. */
export const receiptOf = ({ id }: Transfer, { name }: Account): string => `${id}/${name}`

/** How many calls a transfer makes: three for each account, and the commit. */
export const callsOfTransfer = 7

const change = Effect.fnUntraced(function* (stores: Stores, transfer: Transfer, account: Account, amount: number) {
  const [store, key] = [stores[account.branch], ofBalances + account.name]
  const entry = yield* store.Get({ key })
  const balance = (entry === null ? openingBalance : Number(entry.value)) + amount
  yield* store.Put({ key, value: `${balance}` })
  yield* store.Put({ key: ofReceipts + receiptOf(transfer, account), value: `${amount}` })
  if (balance < 0) return yield* Effect.fail({ _tag: "Overdrawn" } as const)
})

/** Makes a transfer; run it in a transaction. It finds an overdraft last, so that a rollback has everything to undo. */
export const move = (stores: Stores, transfer: Transfer) =>
  Effect.andThen(
    change(stores, transfer, transfer.to, transfer.amount),
    change(stores, transfer, transfer.from, -transfer.amount),
  )

/** The values under a prefix in these branches, by the rest of their keys. */
const under = Effect.fnUntraced(function* (stores: Stores, order: ReadonlyArray<Branch>, prefix: string) {
  const found = new Map<string, string>()
  for (const branch of order) {
    let from: string | null = prefix
    while (from !== null) {
      const page: { readonly entries: ReadonlyArray<Entry>; readonly next: string | null } = yield* stores[branch]
        .Range({ prefix, from })
      for (const { key, value } of page.entries) found.set(key.slice(prefix.length), value)
      from = page.next
    }
  }
  return found
})

/** Reads all balances, from one branch after the other. */
export const balances = (stores: Stores, order: ReadonlyArray<Branch> = branches) =>
  Effect.map(
    under(stores, order, ofBalances),
    (found): Models.Balances =>
      Object.fromEntries(accounts.map(({ name }) => [name, Number(found.get(name) ?? openingBalance)])),
  )

/** Reads the names of all receipts. */
export const receipts = (stores: Stores) =>
  Effect.map(under(stores, branches, ofReceipts), (found): ReadonlySet<string> => new Set(found.keys()))
