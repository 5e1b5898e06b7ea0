/**
 * Clients of a bank in two clusters. They transfer money and audit all accounts, in transactions. One of them keeps
 * going away in the middle of a transfer.
 *
 * @module
 */
import { Cause, Context, Effect, Exit, Layer, Random } from "effect"
import { counted } from "../../internal/counted.ts"
import { OutcomeUnknown, Unavailable } from "../../replicated/client/errors.ts"
import * as Transaction from "../../replicated/client/transactions/Transaction.ts"
import { ReplicatedClient, type ReplicatedClientService } from "../../replicated/mod.ts"
import { type Entry, KeyValue } from "../../services/keyvalue/mod.ts"
import { BankHistory, type Models } from "../checking/mod.ts"
import { Dice } from "../faults/Dice.ts"
import { sameData } from "./workloads.ts"
import {
  combineVerdicts,
  holdsUnless,
  type Options,
  outcomeOf,
  repeatOperations,
  type Start,
  timeout,
  undecided,
  type Verdict,
  waitUntil,
} from "./Load.ts"

// ---------------------------------------------------------------------------------------------------------------------
// A bank in the key-value stores of two clusters, so that its nodes need no service of their own. The stores hold the
// balances, and a receipt for each half of a transfer.

/** The clusters of the bank. */
export const branches = ["paris", "tokyo"] as const
type Branch = typeof branches[number]

/** The store of each branch. */
type Stores = { readonly [branch in Branch]: Effect.Success<typeof KeyValue.client> }

/** An account, and the branch that keeps it. */
interface Account {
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
interface Transfer {
  readonly id: number
  readonly from: Account
  readonly to: Account
  readonly amount: number
}

/** The beginning of all keys. */
const prefix = "chaos/"
const [ofBalances, ofReceipts] = [`${prefix}balance/`, `${prefix}receipt/`]

/** The name of the receipt that a transfer leaves in the branch of one of its accounts. */
export const receiptOf = ({ id }: Transfer, { name }: Account): string => `${id}/${name}`

/** How many calls a transfer makes: three for each account, and the commit. */
const callsOfTransfer = 7

const change = Effect.fnUntraced(function* (stores: Stores, transfer: Transfer, account: Account, amount: number) {
  const [store, key] = [stores[account.branch], ofBalances + account.name]
  const entry = yield* store.Get({ key })
  const balance = (entry === null ? openingBalance : Number(entry.value)) + amount
  yield* store.Put({ key, value: `${balance}` })
  yield* store.Put({ key: ofReceipts + receiptOf(transfer, account), value: `${amount}` })
  if (balance < 0) return yield* Effect.fail({ _tag: "Overdrawn" } as const)
})

/** Makes a transfer; run it in a transaction. It finds an overdraft last, so that a rollback has everything to undo. */
const makeTransfer = (stores: Stores, transfer: Transfer) =>
  Effect.andThen(
    change(stores, transfer, transfer.to, transfer.amount),
    change(stores, transfer, transfer.from, -transfer.amount),
  )

/** The values under a prefix in these branches, by the rest of their keys. */
const readPrefix = Effect.fnUntraced(function* (stores: Stores, order: ReadonlyArray<Branch>, prefix: string) {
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
const readBalances = (stores: Stores, order: ReadonlyArray<Branch> = branches) =>
  Effect.map(
    readPrefix(stores, order, ofBalances),
    (found): Models.Balances =>
      Object.fromEntries(accounts.map(({ name }) => [name, Number(found.get(name) ?? openingBalance)])),
  )

/** Reads the names of all receipts. */
const readReceipts = (stores: Stores) =>
  Effect.map(readPrefix(stores, branches, ofReceipts), (found): ReadonlySet<string> => new Set(found.keys()))

const problem = "the client has gone away"

/**
 * Lets a client go away in a transaction, as if its process had been killed. After an interruption it would roll back.
 * So many calls get through, to all clusters together. The answer to the last one is lost.
 */
class Departure {
  #callsLeft: number

  constructor(calls: number) {
    this.#callsLeft = calls
  }

  /** Whether the last call has been sent. */
  get hasHappened(): boolean {
    return this.#callsLeft === 0
  }

  /** The same client, until the departure. */
  of(client: ReplicatedClientService): ReplicatedClientService {
    return {
      ...client,
      call: (called) =>
        Effect.suspend(() => {
          if (this.hasHappened) return Effect.fail(new Unavailable({ problem }))
          if (--this.#callsLeft > 0) return client.call(called)
          const { procedure, service } = called
          return Effect.andThen(Effect.ignore(client.call(called)), new OutcomeUnknown({ service, procedure, problem }))
        }),
    }
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Checks what the clients of the bank observed.

/** A transfer, and what its client was told. */
export interface Ordered extends Transfer {
  readonly told: "committed" | "failed" | "unknown"
  /** Whether its client went away in the middle. */
  readonly isAbandoned: boolean
}

/** What the stores hold in the end. */
interface FinalState {
  readonly balances: Models.Balances
  readonly receipts: ReadonlySet<string>
}

/** Everything that was observed. */
export interface Evidence {
  readonly transfers: ReadonlyArray<Ordered>
  /** The balances that each committed audit has read. */
  readonly audits: BankHistory.BankHistory["reads"]
  /** The transactions that the clusters still list, or why they do not answer. */
  readonly open: ReadonlyArray<string>
  /** The books after the restart of all nodes, or why they could not be read. */
  readonly books: FinalState | string
}

const total = accounts.length * openingBalance

const addsUp = (reads: Evidence["audits"], what: string): Verdict =>
  holdsUnless(BankHistory.violations({ total, reads }), `the total is ${total} and no balance is negative in ${what}`)

const describe = ({ amount, from, id, to }: Transfer): string =>
  `transfer ${id} of ${amount} from ${from.name} to ${to.name}`

/** The accounts of a transfer that have its receipt. */
const booked = (transfer: Transfer, { receipts }: FinalState) =>
  [transfer.from, transfer.to].filter((account) => receipts.has(receiptOf(transfer, account)))

const atomic = (transfers: ReadonlyArray<Ordered>, books: FinalState): Verdict => {
  const violations = transfers.flatMap((transfer) => {
    const [one, other] = booked(transfer, books)
    if (one === undefined) return transfer.told === "committed" ? [`lost: ${describe(transfer)} was acknowledged`] : []
    if (other === undefined) return [`torn: ${describe(transfer)} reached only ${one.name}`]
    return transfer.told === "failed" ? [`not rolled back: ${describe(transfer)} was reported as failed`] : []
  })
  const count = (told: Ordered["told"]) => transfers.filter((transfer) => transfer.told === told).length
  return holdsUnless(
    violations,
    `acknowledged transfers are there (${count("committed")}), failed ones are not (${count("failed")}), and unknown ` +
      `ones are whole or absent (${count("unknown")})`,
  )
}

/** A lost update or a transfer that ran twice may keep the total, but not every balance. */
const exact = (transfers: ReadonlyArray<Ordered>, books: FinalState): Verdict => {
  const whole = transfers.filter((transfer) => booked(transfer, books).length === 2)
  const violations = accounts.flatMap(({ name }) => {
    const expected = whole.reduce(
      (sum, { amount, from, to }) => sum + (to.name === name ? amount : from.name === name ? -amount : 0),
      openingBalance,
    )
    const found = books.balances[name]
    return found === expected ? [] : [`balance: ${name} has ${found}, but its transfers leave ${expected}`]
  })
  return holdsUnless(violations, "every balance is the sum of its transfers")
}

const closed = ({ open, transfers }: Evidence): Verdict =>
  holdsUnless(
    open.map((what) => `still open: ${what}`),
    `no transaction stays open; ${
      counted(transfers.filter(({ isAbandoned }) => isAbandoned).length, "client")
    } went away in the middle of one`,
  )

/** Checks the audits, the final books, and that every transaction has ended. */
export const judge = (evidence: Evidence): Verdict => {
  const { audits, books, transfers } = evidence
  const isAcross = ({ from, to, told }: Ordered) => told === "committed" && from.branch !== to.branch
  return combineVerdicts([
    audits.length === 0 ? undecided("no audit committed") : addsUp(audits, counted(audits.length, "audit")),
    ...typeof books === "string" ? [undecided(`the final state could not be read: ${books}`)] : [
      addsUp([{ seenBy: "the last read", balances: books.balances }], "the final state"),
      atomic(transfers, books),
      exact(transfers, books),
    ],
    closed(evidence),
    ...transfers.some(isAcross) ? [] : [undecided("no transfer between the clusters committed")],
  ])
}

// ---------------------------------------------------------------------------------------------------------------------
// The clients.

type Clients = { readonly [branch in Branch]: ReplicatedClientService }

const auditLikelihood = 0.1

/** The largest transfer. Some then overdraw an account. */
const maxAmount = 60

const usualOptions: Transaction.Options = { timeout: "2 seconds", retryFor: "2 seconds" }

/** The locks of a client that goes away stay until its timeout, and every audit waits for them. */
const departingOptions: Transaction.Options = { timeout: "1 second", retryFor: 0 }

/** The shortest and the longest time between two departures. */
const [minStayMs, maxStayMs] = [1000, 5000]

const clientsOf = ({ connect, urlsOf }: Options) => {
  const of = (branch: Branch) =>
    Effect.map(Layer.build(connect(urlsOf(branch).all, timeout)), Context.get(ReplicatedClient))
  return Effect.all({ paris: of("paris"), tokyo: of("tokyo") })
}

const storesOf = ({ paris, tokyo }: Clients): Effect.Effect<Stores> => {
  const of = (client: ReplicatedClientService) => Effect.provideService(KeyValue.client, ReplicatedClient, client)
  return Effect.all({ paris: of(paris), tokyo: of(tokyo) })
}

/** The transactions that a branch lists. */
const openIn = (clients: Clients, branch: Branch): Effect.Effect<ReadonlyArray<string>> =>
  Effect.match(Effect.provideService(Transaction.list, ReplicatedClient, clients[branch]), {
    onSuccess: (all) => all.map((listed) => `${branch} lists ${JSON.stringify(listed)}`),
    onFailure: ({ message }) => [`${branch} does not list its transactions: ${message}`],
  })

/** Starts the clients. */
export const start: Start = Effect.fnUntraced(function* (options) {
  const { limits, violated } = options
  const dice = new Dice(yield* Random.Random)
  const transfers: Array<Ordered> = []
  const audits: Array<Evidence["audits"][number]> = []
  let drawn = 0

  const transfer = Effect.fnUntraced(function* (stores: Stores, departure?: Departure) {
    const [from, to] = dice.shuffled(accounts)
    if (from === undefined || to === undefined) return yield* Effect.die(new Error("a bank has at least two accounts"))
    const order = { id: ++drawn, from, to, amount: 1 + dice.below(maxAmount) }
    const exit = yield* Transaction.run(
      makeTransfer(stores, order),
      departure === undefined ? usualOptions : departingOptions,
    ).pipe(
      Effect.as("committed" as const),
      Effect.catchTag("Overdrawn", () => Effect.succeed("failed" as const)),
      Effect.exit,
    )
    const outcome = outcomeOf(exit, violated)
    const told = Exit.isSuccess(exit) ? exit.value : outcome === "unknown" ? "unknown" : "failed"
    transfers.push({ ...order, told, isAbandoned: departure?.hasHappened === true })
    return outcome
  })

  const audit = Effect.fnUntraced(function* (stores: Stores, seenBy: string) {
    const exit = yield* Effect.exit(Transaction.run(readBalances(stores, dice.shuffled(branches)), usualOptions))
    if (Exit.isSuccess(exit)) audits.push({ seenBy: `audit ${audits.length + 1} of ${seenBy}`, balances: exit.value })
    return outcomeOf(exit, violated)
  })

  const goAway = Effect.fnUntraced(function* ({ paris, tokyo }: Clients) {
    yield* Effect.sleep(dice.spread(minStayMs, maxStayMs))
    const departure = new Departure(1 + dice.below(callsOfTransfer))
    return yield* transfer(yield* storesOf({ paris: departure.of(paris), tokyo: departure.of(tokyo) }), departure)
  })

  const workers = yield* repeatOperations(
    options.clients,
    1,
    Effect.fnUntraced(function* (client) {
      // The clusters' own addresses are always valid.
      const clients = yield* Effect.orDie(clientsOf(options))
      if (client === options.clients) return Effect.suspend(() => goAway(clients))
      const stores = yield* storesOf(clients)
      return Effect.suspend(() => dice.isDrawn(auditLikelihood) ? audit(stores, `client ${client}`) : transfer(stores))
    }),
  )

  return {
    ...workers,
    seen: () => ({ transfers, audits }),
    judge: Effect.scoped(Effect.gen(function* () {
      const clients = yield* clientsOf(options)
      const stores = yield* storesOf(clients)
      const listed = Effect.forEach(branches, (branch) => openIn(clients, branch))
      const open = yield* waitUntil(Effect.map(listed, (all) => all.flat()), limits)
      const read = Effect.all({ balances: readBalances(stores), receipts: readReceipts(stores) })
      const books = yield* Effect.catchCause(
        Effect.retry(read, { times: 2 }),
        (cause) => Effect.succeed(Cause.pretty(cause)),
      )
      const held = Effect.flatMap(KeyValue.stale, ({ Range }) => Range({ prefix: ofBalances }))
      const same = yield* sameData(options, branches, Effect.map(held, ({ value }) => value))
      return combineVerdicts([judge({ transfers, audits, open, books }), same])
    })),
  }
})
