/**
 * Everything that clients and watches have seen on a day, and its checks.
 *
 * @module
 */
import type { Clock } from "effect"
import type { Trace } from "../../../trace/mod.ts"
import type { Balances, Change, Payment } from "../../bank/Bank.ts"
import { BankHistory, type History, Models, Serializability, type Transactions } from "../../checking/mod.ts"
import type { ClientOperations } from "../Subject.ts"
import type { Judged } from "../Verdict.ts"
import { inCoins, type Input, opening, total } from "./errands.ts"
import type { BankStage } from "./situations.ts"

/** `order` tells events of the same millisecond apart. */
interface Moment {
  readonly order: number
  readonly atMs: number
}

/** What a client has heard. One that `rolled back` returned its own error, so what it has read must be true. */
export type Outcome = Transactions.End | "failed" | "unknown"

/** An attempt of a transaction, or a plain call. */
export interface Operation {
  /** Its name. The changes of its payments bear it. */
  readonly memo: string
  readonly client: string
  readonly began: Moment
  readonly calls: Array<Transactions.Call<Input, Models.BankOutput>>
  /** Whether its client has done all that comes before a commit. */
  mayCommit: boolean
  ended?: Moment & { readonly outcome: Outcome }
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
  readonly #seen = new Map<string, { readonly first: Moment; readonly changes: Array<Change> }>()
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
    const verdict = this.#check()
    return [
      ...this.#operations.values().flatMap((operation) => this.#problemWith(operation)),
      ...BankHistory.violations({ total, reads: this.#reads }),
      ...verdict._tag === "Serializable" ? [] : [Serializability.format(verdict)],
    ]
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
    const verdict = this.#check()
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

  get #now(): Moment {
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

  #check(): Serializability.Verdict {
    return Serializability.checkStrict(model, this.#history, budget)
  }
}
