/**
 * The accounts of two banks, the operations of clients on them, and the checks of all that clients and watches saw.
 *
 * @module
 */
import { type Clock, Record } from "effect"
import * as Table from "../../../model/Table.ts"
import type { Trace } from "../../../trace/mod.ts"
import type { ClientOperations } from "../../campaign/Subject.ts"
import type { Judged } from "../../campaign/Verdict.ts"
import { BankHistory, type History, Models, Serializability, type Transactions } from "../../checking/mod.ts"
import type { Dice } from "../../faults/Dice.ts"
import { type Balances, Bank, type Change, type Payment } from "./Bank.ts"
import { type BankStage, cities, type City } from "./config.ts"

export type Input = Models.BankInput

/** Transfers move whole coins, and plain calls pay one cent. So the number of coins never changes. */
const coin = 10_000

const accountsOf = (city: City, letters: string): ReadonlyArray<string> =>
  Array.from(letters, (letter) => `${city}/${letter}`)

/** The accounts with which a bank starts. The third has none. */
const openingOf = (city: City): Balances =>
  Object.fromEntries(accountsOf(city, city === "lima" ? "" : "ae").map((account) => [account, 5 * coin]))

/** The accounts with which both banks start. */
const opening: Balances = { ...openingOf("paris"), ...openingOf("tokyo") }

/** The service of a cluster, with the first accounts of these banks. */
export const bankOf = (...all: ReadonlyArray<City>): typeof Bank => {
  const accounts = all.flatMap((city) => Object.entries(openingOf(city)))
  return { ...Bank, initial: Table.setMany(Bank.initial, accounts.map(([account, balance]) => ({ account, balance }))) }
}

export const inCoins = (balances: Balances): Balances => Record.map(balances, (cents) => Math.round(cents / coin))

export const total: number = Object.values(inCoins(opening)).reduce((sum, coins) => sum + coins, 0)

/** The bank that a call goes to. */
export const cityOf = (input: Input): City =>
  cities.find((city) => (input._tag === "Range" ? input.from : input.account)?.startsWith(city)) ?? "lima"

/** Reads all accounts of a bank. */
export const allOf = (city: City): Input => ({ _tag: "Range", from: `${city}/`, to: `${city}/~` })

/** The work of a transaction. The calls of one step are made at once, and concern different accounts. */
export interface TransactionPlan {
  readonly steps: ReadonlyArray<ReadonlyArray<Input>>
  /** Whether the transaction reads all accounts, and fails if it finds another total. */
  readonly isAudit: boolean
}

/** Now and then a deposit opens an account, within a range that others may have read. */
const drawAccount = (dice: Dice, city: City): string =>
  `${city}/${dice.isDrawn(0.9) ? dice.oneOf("a", "e") : dice.oneOf("b", "c", "d", "f", "g")}`

const drawRange = (dice: Dice, city: City): Input => ({
  _tag: "Range",
  from: `${city}/${dice.oneOf("a", "b", "e")}`,
  to: `${city}/${dice.oneOf("f", "~")}`,
})

const paying = (from: string, to: string, amount: number): ReadonlyArray<Input> => [
  { _tag: "Withdraw", account: from, amount },
  { _tag: "Deposit", account: to, amount },
]

const inAnyOrder = (dice: Dice, calls: ReadonlyArray<Input>): TransactionPlan["steps"] =>
  dice.isDrawn(1 / 2) ? [dice.shuffled(calls)] : dice.shuffled(calls).map((call) => [call])

export const drawAudit = (dice: Dice, all: ReadonlyArray<City>): TransactionPlan => ({
  steps: inAnyOrder(dice, all.map(allOf)),
  isAudit: true,
})

/** A transfer. It may read before it writes, so that its locks must grow, and it may read its own writes. */
export const drawTransfer = (dice: Dice, payer: City, payee: City): TransactionPlan => {
  const [from, to, amount] = [drawAccount(dice, payer), drawAccount(dice, payee), dice.oneOf(1, 1, 2) * coin]
  if (from === to) return drawTransfer(dice, payer, payee)
  const payments = inAnyOrder(dice, paying(from, to, amount))
  const reads = () =>
    dice.oneOf<TransactionPlan["steps"]>([], [], [], [[drawRange(dice, dice.oneOf(payer, payee))]], [[
      { _tag: "Balance", account: from },
      { _tag: "Balance", account: to },
    ]])
  return { steps: [...reads(), ...payments, ...reads()], isAudit: false }
}

/** Pays a cent at each bank, or only reads there. */
export const drawTour = (dice: Dice, all: ReadonlyArray<City>): TransactionPlan => {
  const visit = (city: City): Input =>
    dice.isDrawn(3 / 4) ? { _tag: "Deposit", account: drawAccount(dice, city), amount: 1 } : drawRange(dice, city)
  return { steps: inAnyOrder(dice, all.map(visit)), isAudit: false }
}

/** Opposite transfers between two accounts. The first begins with a read elsewhere, so it comes late to its locks. */
export const drawDeadlock = (dice: Dice): readonly [TransactionPlan, TransactionPlan] => {
  const [here, there] = [drawAccount(dice, "paris"), drawAccount(dice, "tokyo")]
  const elsewhere: Input = { _tag: "Balance", account: `${dice.oneOf(...cities)}/z` }
  return [
    { steps: [[elsewhere], dice.shuffled(paying(here, there, coin))], isAudit: false },
    { steps: [dice.shuffled(paying(there, here, coin))], isAudit: false },
  ]
}

/** A call or a read outside any transaction. */
export const drawPlain = (dice: Dice): Input => {
  const city = dice.oneOf(...cities)
  const account = drawAccount(dice, city)
  return dice.oneOf<Input>(
    { _tag: dice.oneOf("Deposit", "Withdraw"), account, amount: 1 },
    { _tag: "Balance", account },
    drawRange(dice, city),
  )
}

// ---------------------------------------------------------------------------------------------------------------------
// The record, and its checks.

/** `order` tells events of the same millisecond apart. */
interface EventTime {
  readonly order: number
  readonly atMs: number
}

/** What a client has heard. One that `rolled back` returned its own error, so what it has read must be true. */
export type Outcome = Transactions.End | "failed" | "unknown"

/** An attempt of a transaction, or a plain call. */
export interface Operation {
  /** The attempt's name, which the changes of its payments carry. */
  readonly memo: string
  readonly client: string
  readonly began: EventTime
  readonly calls: Array<Transactions.Call<Input, Models.BankOutput>>
  /** Whether its client has done all that comes before a commit. */
  mayCommit: boolean
  ended?: EventTime & { readonly outcome: Outcome }
}

type Event = History.Event<Transactions.Transaction<Input, Models.BankOutput>, Transactions.End>

const model = Models.bank(opening)

/** The budget of the search for an order: some seconds, although most searches take milliseconds. */
const budget = { maxSteps: 5_000_000 }

const outcomes = { "committed": "ok", "rolled back": "ok", "failed": "failed", "unknown": "unknown" } as const

const inWords = (payments: ReadonlyArray<Payment>): string =>
  payments.map(({ account, amount }) => `${amount} to ${account}`).sort().join(", ") || "no payment"

const callsInWords = ({ calls }: Pick<Operation, "calls">): string =>
  calls.map(({ input, output }) => model.describe(input, output)).join("; ")

/** The payments that an operation makes if it commits. */
const paymentsOf = ({ calls }: Operation): ReadonlyArray<Payment> =>
  calls.flatMap(({ input, output }): ReadonlyArray<Payment> => {
    if (input._tag === "Deposit") return [input]
    return input._tag === "Withdraw" && output !== false ? [{ ...input, amount: -input.amount }] : []
  })

/** The record of a day. */
export class Ledger {
  readonly #operations = new Map<string, Operation>()
  /** The changes that watches have seen of each operation, and when they saw the first. */
  readonly #seen = new Map<string, { readonly first: EventTime; readonly changes: Array<Change> }>()
  /** The balances as the watches have them. */
  readonly #balances = new Map(Object.entries(opening))
  readonly #reads: Array<BankHistory.BankHistory["reads"][number]> = []
  #order = 0
  readonly #clock: Clock.Clock
  readonly #stage: BankStage

  constructor(clock: Clock.Clock, stage: BankStage) {
    this.#clock = clock
    this.#stage = stage
  }

  begin(client: string): Operation {
    const memo = `${client}#${this.#operations.size}`
    const operation = { memo, client, began: this.#now, calls: [], mayCommit: false }
    this.#operations.set(memo, operation)
    return operation
  }

  end(operation: Operation, outcome: Outcome): void {
    operation.ended = { ...this.#now, outcome }
  }

  /** Notes a read of all accounts. */
  audited(seenBy: string, balances: Balances): void {
    this.#reads.push({ seenBy, balances: inCoins(balances) })
  }

  /** Takes changes from a watch. */
  watched(changes: ReadonlyArray<Change>): void {
    for (const change of changes) {
      const { account, amount, balance, memo = "" } = change
      const before = this.#balances.get(account) ?? 0
      if (this.#operations.get(memo)?.mayCommit !== true) {
        this.#stage.violated(`a watch saw ${memo} pay ${inWords([change])}, but its client had not asked to commit`)
      } else if (before + amount !== balance) {
        this.#stage.violated(`a watch saw ${memo} pay ${inWords([change])}, which went from ${before} to ${balance}`)
      }
      this.#balances.set(account, balance)
      const seen = this.#seen.get(memo) ?? { first: this.#now, changes: [] }
      this.#seen.set(memo, seen)
      seen.changes.push(change)
    }
  }

  /** Whether a watch has seen a change of this operation. */
  hasSeen({ memo }: Operation): boolean {
    return this.#seen.has(memo)
  }

  /** The violations. The watches must have seen all changes. */
  verdict(): ReadonlyArray<string> {
    const verdict = this.findOrder()
    return [
      ...this.wrongOutcomes(),
      ...this.wrongTotals(),
      ...verdict._tag === "Serializable" ? [] : [Serializability.format(verdict)],
    ]
  }

  /** The operations that were lost, torn, repeated, or not rolled back. */
  wrongOutcomes(): ReadonlyArray<string> {
    return [...this.#operations.values().flatMap((operation) => this.#problemWith(operation))]
  }

  /** The audits that found another total, or a negative balance. */
  wrongTotals(): ReadonlyArray<string> {
    return BankHistory.violations({ total, reads: this.#reads })
  }

  /** The accounts whose balances are not the sums of the payments that the watches have seen. */
  wrongBalances(found: Balances): ReadonlyArray<string> {
    return [...new Set([...this.#balances.keys(), ...Object.keys(found)])].flatMap((account) => {
      const [has, due] = [found[account], this.#balances.get(account)]
      return has === due ? [] : [`balance: ${account} has ${has}, but its transfers leave ${due}`]
    })
  }

  /** The operations with payments, and the audits. */
  get seen(): { readonly transfers: ReadonlyArray<Operation>; readonly audits: BankHistory.BankHistory["reads"] } {
    const transfers = [...this.#operations.values().filter((one) => paymentsOf(one).length > 0)]
    return { transfers, audits: this.#reads }
  }

  get judged(): Judged {
    return {
      "a transaction or a plain call, for strict serializability": this.#operations.size,
      "the outcome that a client heard, against the watches": this.#operations.size,
      "the total of all accounts": this.#reads.length,
    }
  }

  /** The operations as they are drawn. */
  get told(): ClientOperations {
    const verdict = this.findOrder()
    const culprit = verdict._tag === "NotSerializable" ? this.#history[verdict.transaction]?.process : undefined
    const all = [...this.#operations.values()]
    return {
      operations: all.map(({ began, calls, client, ended }, id): Trace.Operation => ({
        id,
        client,
        label: callsInWords({ calls }),
        invokedAt: began.atMs,
        ...ended && { endedAt: ended.atMs },
        outcome: outcomes[ended?.outcome ?? "unknown"],
      })),
      wrong: all.flatMap(({ memo }, id) => memo === culprit ? [id] : []),
    }
  }

  get #now(): EventTime {
    return { order: this.#order++, atMs: this.#clock.currentTimeMillisUnsafe() }
  }

  /** An operation must have made all its payments once, or none, and its client must not have heard the opposite. */
  #problemWith(operation: Operation): ReadonlyArray<string> {
    const { ended: { outcome } = { outcome: "unknown" }, memo } = operation
    const [meant, seen] = [paymentsOf(operation), this.#seen.get(memo)?.changes]
    if (outcome === "unknown" && meant.length > 0) {
      this.#stage.situations.reached(`an unknown outcome that was ${seen === undefined ? "no" : "a"} commit`)
    }
    const isCommitted = outcome === "committed" || (outcome === "unknown" && seen !== undefined)
    const [due, found] = [inWords(isCommitted ? meant : []), inWords(seen ?? [])]
    if (due === found) return []
    const told = outcome === "unknown" ? "has an unknown outcome" : outcome
    return [`${memo} ${told}, but the watches saw ${found}. Its calls: ${callsInWords(operation)}`]
  }

  /**
   * The watches settle each unknown outcome: it had committed when they first saw it, or it never did. That leaves the
   * checker less freedom, and less to search.
   */
  get #history(): ReadonlyArray<Event> {
    const events = this.#operations.values().flatMap(({ began, calls, ended, memo: process }) => {
      const heard = ended?.outcome === "unknown" ? undefined : ended
      const first = this.#seen.get(process)?.first
      const end = heard ?? (first && { ...first, outcome: "committed" as const })
      if (end === undefined || end.outcome === "failed" || end.outcome === "unknown") return []
      return [
        [began.order, { _tag: "Invoked", process, atMs: began.atMs, input: calls }],
        [end.order, { _tag: "Returned", process, atMs: end.atMs, output: end.outcome }],
      ] satisfies ReadonlyArray<readonly [number, Event]>
    })
    return [...events].sort(([a], [b]) => a - b).map(([, event]) => event)
  }

  /** Searches for a strictly serial order of all operations. */
  findOrder(): Serializability.Verdict {
    return Serializability.checkStrict(model, this.#history, budget)
  }
}
