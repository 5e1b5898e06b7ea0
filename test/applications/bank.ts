/** A bank. Accounts take cash and cheques, pay each other, and name a successor for their money when they close. */
import { Effect, Option, Result, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Internal, Invariant, Job, ReadOnly, Table } from "@synod/synod"
import { apiKey, checkKey, type Program, refuse, Refused } from "./Application.ts"

export type Bug =
  | "a transfer is refunded when its answer is late"
  | "an account remembers only its latest cheque"
  | "a reopened account uses its old numbers again"
  | "closed accounts pass money around for ever"

const cents = Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 1_000_000 }))
const number = Schema.Int

const Transfer = Schema.Struct({ number, cents, isOverdue: Schema.Boolean })

export const Account = Actor.make("Account", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Open", { error: Refused }),
    Rpc.make("Close", { payload: { successor: Schema.String }, error: Refused }),
    Rpc.make("Deposit", { payload: { cents }, error: Refused }),
    Rpc.make("Withdraw", { payload: { cents }, error: Refused }),
    Rpc.make("PayInCheque", { payload: { cents }, error: Refused }),
    Rpc.make("BookCheque", { payload: { apiKey: Schema.String, number, cents }, error: Refused }),
    Rpc.make("Send", { payload: { to: Schema.String, cents }, success: number, error: Refused }),
    Rpc.make("Balance", { success: Schema.Int }).annotate(ReadOnly, true),
    Rpc.make("Pending", { success: Schema.Array(Transfer) }).annotate(ReadOnly, true),
    Rpc.make("Receive", { payload: { from: Schema.String, number, cents } }).annotate(Internal, true),
    Rpc.make("Settle", { payload: { number, isAccepted: Schema.Boolean } }).annotate(Internal, true),
    Rpc.make("Overdue", { payload: { number } }).annotate(Internal, true),
    Rpc.make("Inherit", { payload: { cents: Schema.Int, hops: Schema.Int } }).annotate(Internal, true),
  ),
})

const Cheque = Schema.Struct({ account: Schema.String, number, cents })

/** One attempt at clearing a cheque. */
export const book = ({ account, ...cheque }: typeof Cheque.Type) =>
  Effect.flatMap(Account.client, (of) => of(account).BookCheque({ apiKey, ...cheque }))

export const Clear = Job.make("Clear", { payload: Cheque, run: book })

const State = Schema.Struct({
  isOpen: Schema.Boolean,
  successor: Schema.NullOr(Schema.String),
  balance: Schema.Int,
  /** All that has come into the bank through this account, less all that has left it. */
  netInflow: Schema.Int,
  lastNumber: number,
  lastCheque: number,
})

const tables = {
  transfers: Table.schema(Transfer, { key: "number" }),
  cheques: Table.schema(Schema.Struct({ number }), { key: "number" }),
}

type Self = Actor.Self<typeof Account, typeof State.Type, typeof tables>

const maxHops = 3

const expectOpen = Effect.fnUntraced(function* (account: Self, neededCents = 0) {
  const { balance, isOpen } = yield* account.state
  if (!isOpen) return yield* refuse("the account is closed")
  if (balance < neededCents) return yield* refuse("the balance is too low")
})

const add = (account: Self, toBalance: number, toInflow = 0) =>
  Effect.asVoid(
    account.update((state) => ({
      ...state,
      balance: state.balance + toBalance,
      netInflow: state.netInflow + toInflow,
    })),
  )

const nextNumber = (account: Self) =>
  Effect.map(account.update((state) => ({ ...state, lastNumber: state.lastNumber + 1 })), (state) => state.lastNumber)

const settle = Effect.fnUntraced(function* (account: Self, number: number, isAccepted: boolean) {
  const transfer = yield* account.transfers.get(number)
  if (Option.isNone(transfer)) return
  yield* account.transfers.remove(number)
  yield* account.cancel(`transfer ${number}`)
  if (!isAccepted) yield* add(account, transfer.value.cents)
})

const accountServer = (bug: Bug | undefined) =>
  Actor.implement(Account, {
    state: State,
    initial: { isOpen: false, successor: null, balance: 0, netInflow: 0, lastNumber: 0, lastCheque: 0 },
    tables,
    uses: [Clear],
    handlers: {
      *Open(_, account) {
        const state = yield* account.state
        if (state.isOpen) return yield* refuse("the account is open")
        const lastNumber = bug === "a reopened account uses its old numbers again" ? 0 : state.lastNumber
        yield* account.set({ ...state, isOpen: true, successor: null, lastNumber })
      },
      *Close({ successor }, account) {
        yield* expectOpen(account)
        if (successor === account.key) return yield* refuse("an account cannot succeed itself")
        if ((yield* account.transfers.count()) > 0) return yield* refuse("a transfer is under way")
        const state = yield* account.state
        yield* account.set({ ...state, isOpen: false, successor, balance: 0 })
        if (state.balance > 0) yield* Account.send(successor).Inherit({ cents: state.balance, hops: 1 })
      },
      Deposit: ({ cents }, account) => Effect.andThen(expectOpen(account), add(account, cents, cents)),
      Withdraw: ({ cents }, account) => Effect.andThen(expectOpen(account, cents), add(account, -cents, -cents)),
      *PayInCheque({ cents }, account) {
        yield* expectOpen(account)
        yield* add(account, 0, cents)
        yield* Clear.enqueue({ account: account.key, number: yield* nextNumber(account), cents })
      },
      *BookCheque({ apiKey, cents, number }, account) {
        yield* checkKey(apiKey)
        const isBooked = bug === "an account remembers only its latest cheque"
          ? (yield* account.state).lastCheque === number
          : yield* account.cheques.has(number)
        if (isBooked) return
        yield* account.cheques.set({ number })
        yield* account.update((state) => ({ ...state, balance: state.balance + cents, lastCheque: number }))
      },
      *Send({ cents, to }, account) {
        yield* expectOpen(account, cents)
        yield* add(account, -cents)
        const number = yield* nextNumber(account)
        yield* account.transfers.set({ number, cents, isOverdue: false })
        yield* account.timer(`transfer ${number}`, { after: "10 seconds" }).Overdue({ number })
        yield* Account.send(to).Receive({ from: account.key, number, cents })
        return number
      },
      Balance: (_, account) => Effect.map(account.state, ({ balance }) => balance),
      Pending: (_, account) => account.transfers.range(),
      *Receive({ cents, from, number }, account) {
        const { isOpen } = yield* account.state
        if (isOpen) yield* add(account, cents)
        yield* Account.send(from).Settle({ number, isAccepted: isOpen })
      },
      Settle: ({ isAccepted, number }, account) => settle(account, number, isAccepted),
      Overdue: ({ number }, account) =>
        bug === "a transfer is refunded when its answer is late"
          ? settle(account, number, false)
          : account.transfers.modify(number, (transfer) => ({ ...transfer, isOverdue: true })),
      // Money that reaches no open account stays where it is, until that account opens.
      *Inherit({ cents, hops }, account) {
        const { successor } = yield* account.state
        const mayGoOn = hops < maxHops || bug === "closed accounts pass money around for ever"
        if (successor === null || !mayGoOn) return yield* add(account, cents)
        yield* Account.send(successor).Inherit({ cents, hops: hops + 1 })
      },
    },
    onResult: { Clear: ({ payload, result }) => Result.isFailure(result) ? Clear.enqueue(payload) : Effect.void },
  })

const invariantsOf = (AccountServer: ReturnType<typeof accountServer>) => [
  Invariant.make(
    "no balance is negative",
    [AccountServer],
    ({ actors }) => [...actors].every(({ balance }) => balance >= 0),
  ),
  Invariant.atRest(
    "the balances add up to what was paid in and not taken out",
    [AccountServer],
    ({ actors }) => [...actors].reduce((sum, { balance, netInflow }) => sum + balance - netInflow, 0) === 0,
  ),
  Invariant.atRest("every transfer ends", [AccountServer], ({ transfers }) => Table.size(transfers) === 0),
]

export const program = (bug?: Bug): Program => {
  const AccountServer = accountServer(bug)
  return { services: [AccountServer], invariants: invariantsOf(AccountServer), standIns: [Job.standIn(Clear)] }
}
