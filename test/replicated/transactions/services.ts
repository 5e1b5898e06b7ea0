/** Services with each kind of state, for tests of transactions. */
import { Clock, Option, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService, Table } from "../../../src/mod.ts"

const Account = Schema.Struct({
  name: Schema.String,
  balance: Schema.Int,
  card: Schema.NullOr(Schema.String),
  closesAtMs: Schema.NullOr(Schema.Int),
})
const Accounts = Table.schema(Account, {
  key: ({ name }) => name,
  indexes: { balance: ({ balance }) => balance },
  unique: { card: ({ card }) => card },
  due: ({ closesAtMs }) => closesAtMs,
})

export class Overdrawn extends Schema.TaggedError<Overdrawn>()("Overdrawn", {}) {}

const name = Schema.String
const noAccounts = Table.empty(Accounts)
const accountOf = (accounts: typeof Accounts.Type, name: string) =>
  Option.getOrElse(Table.get(accounts, name), () => ({ name, balance: 0, card: null, closesAtMs: null }))

/** A table, and a field beside it. */
export const Bank = ReplicatedService.make("Bank", {
  rpcs: RpcGroup.make(
    Rpc.make("Add", { payload: { name, amount: Schema.Int }, success: Schema.Int, error: Overdrawn }),
    Rpc.make("Set", { payload: { name, amount: Schema.Int } }),
    Rpc.make("Remove", { payload: { name } }),
    Rpc.make("Issue", { payload: { name, card: Schema.NullOr(Schema.String) }, success: Schema.Boolean }),
    Rpc.make("CloseIn", { payload: { name, ms: Schema.Int } }),
    Rpc.make("Clear"),
    Rpc.make("Rename", { payload: { name } }),
    Rpc.make("Number", { success: Schema.Int }),
    Rpc.make("Balance", { payload: { name }, success: Schema.Int }).annotate(ReadOnly, true),
    Rpc.make("Above", { payload: { amount: Schema.Int }, success: Schema.Array(name) }).annotate(ReadOnly, true),
    Rpc.make("First", { success: Schema.NullOr(name) }).annotate(ReadOnly, true),
    Rpc.make("Size", { success: Schema.Int }).annotate(ReadOnly, true),
    Rpc.make("All", { success: Accounts }).annotate(ReadOnly, true),
    Rpc.make("Name", { success: name }).annotate(ReadOnly, true),
  ),
  state: Schema.Struct({ name, accounts: Accounts }),
  initial: { name: "", accounts: noAccounts },
  changes: Schema.String,
  handlers: {
    *Add(bank, { amount, name }) {
      const account = accountOf(bank.accounts, name)
      const balance = account.balance + amount
      if (balance < 0) return yield* new Overdrawn()
      return [{ ...bank, accounts: Table.set(bank.accounts, { ...account, balance }) }, balance, [`${name} ${balance}`]]
    },
    *Set(bank, { amount: balance, name }) {
      const accounts = Table.set(bank.accounts, { name, balance, card: null, closesAtMs: null })
      return [{ ...bank, accounts }, undefined]
    },
    *Remove(bank, { name }) {
      return [{ ...bank, accounts: Table.remove(bank.accounts, name) }, undefined]
    },
    *Issue(bank, { card, name }) {
      const issued = Table.insert(Table.remove(bank.accounts, name), { ...accountOf(bank.accounts, name), card })
      return issued._tag === "Success" ? [{ ...bank, accounts: issued.success }, true] : [bank, false]
    },
    *CloseIn(bank, { ms, name }) {
      const closesAtMs = (yield* Clock.currentTimeMillis) + ms
      return [
        { ...bank, accounts: Table.set(bank.accounts, { ...accountOf(bank.accounts, name), closesAtMs }) },
        undefined,
      ]
    },
    *Clear(bank) {
      return [{ ...bank, accounts: noAccounts }, undefined]
    },
    *Rename(bank, { name }) {
      return [{ ...bank, name }, undefined]
    },
    *Number(bank, _, { index }) {
      return [bank, index, [`number ${index}`]]
    },
    *Balance(bank, { name }) {
      return [bank, accountOf(bank.accounts, name).balance]
    },
    *Above(bank, { amount }) {
      return [bank, [...Table.keys(bank.accounts, { index: "balance", gt: amount })]]
    },
    *First(bank) {
      return [bank, Option.getOrNull(Table.first(bank.accounts))?.name ?? null]
    },
    *Size(bank) {
      return [bank, Table.size(bank.accounts)]
    },
    *All(bank) {
      return [bank, bank.accounts]
    },
    *Name(bank) {
      return [bank, bank.name]
    },
  },
  onDue: {
    *accounts(bank, { name }) {
      return [{ ...bank, accounts: Table.remove(bank.accounts, name) }, [`${name} closed`]]
    },
  },
})

/** No table, and a call of another service. */
export const Till = ReplicatedService.make("Till", {
  rpcs: RpcGroup.make(
    Rpc.make("Charge", { payload: { name, amount: Schema.Int }, success: Schema.Int, error: Overdrawn }),
  ),
  state: Schema.Int,
  initial: 0,
  uses: [Bank],
  handlers: {
    *Charge(takings, { amount, name }) {
      yield* Bank.local.Add({ name, amount: -amount })
      return [takings + amount, takings + amount]
    },
  },
})
