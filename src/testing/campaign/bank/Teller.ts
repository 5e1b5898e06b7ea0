/**
 * A client of both banks. It writes into the ledger what it asks, and what it hears.
 *
 * @module
 */
import { Data, Effect, Exit, Option, Predicate } from "effect"
import type { CallError } from "../../../replicated/client/errors.ts"
import * as Transaction from "../../../replicated/client/transactions/Transaction.ts"
import type { TypedClient } from "../../../replicated/client/TypedClient.ts"
import type { Balances, Procedures } from "../../bank/Bank.ts"
import { BankHistory, type Models } from "../../checking/mod.ts"
import { mayBeDone } from "../services/Operations.ts"
import { cityOf, type Errand, inCoins, type Input, total } from "./errands.ts"
import type { Ledger, Operation, Outcome } from "./Ledger.ts"
import type { Both } from "./Mix.ts"
import type { BankStage } from "./situations.ts"

/** The error with which a transaction gives up by itself: a withdrawal was refused, or an audit found another total. */
class Objection extends Data.TaggedError("Objection") {}

/** How a transaction runs. */
export interface Manner extends Transaction.Options {
  /** Runs between two steps. */
  readonly pause: Effect.Effect<void>
}

const balancesIn = ({ calls }: Operation): Balances =>
  Object.fromEntries(calls.flatMap(({ output }) => typeof output === "object" && output ? Object.entries(output) : []))

const outcomeOf = (exit: Exit.Exit<unknown, { readonly _tag: string }>, { mayCommit }: Operation): Outcome => {
  if (Exit.isSuccess(exit)) return "committed"
  const error = Option.getOrUndefined(Exit.findErrorOption(exit))
  if (error instanceof Objection) return "rolled back"
  return mayCommit && (error === undefined || mayBeDone(error)) ? "unknown" : "failed"
}

/** Makes one operation at a time. */
export class Teller {
  readonly #name: string
  readonly #banks: Both<TypedClient<Procedures>>
  readonly #ledger: Ledger
  readonly #stage: BankStage

  constructor(name: string, banks: Both<TypedClient<Procedures>>, ledger: Ledger, stage: BankStage) {
    this.#name = name
    this.#banks = banks
    this.#ledger = ledger
    this.#stage = stage
  }

  /** Makes a call outside any transaction. */
  plain(input: Input): Effect.Effect<Operation, CallError> {
    return Effect.suspend(() => {
      const operation = this.#ledger.begin(this.#name)
      operation.mayCommit = true
      return Effect.as(this.#call(input, operation), operation).pipe(Effect.onExit((exit) =>
        Effect.sync(() => {
          if (Exit.isFailure(exit)) operation.calls.push({ input })
          this.#ledger.end(operation, outcomeOf(exit, operation))
        })
      ))
    })
  }

  /** Runs an errand as a transaction. Succeeds if that commits, or gives up by itself. */
  transact(
    errand: Errand,
    { pause, ...options }: Manner,
  ): Effect.Effect<void, CallError | Transaction.TransactionError> {
    return Effect.suspend(() => {
      const attempts: Array<Operation> = []
      const attempt = Effect.suspend(() => {
        const [earlier, operation] = [attempts.at(-1), this.#ledger.begin(this.#name)]
        if (earlier !== undefined) this.#ledger.end(earlier, "failed")
        attempts.push(operation)
        return this.#attempt(errand, operation, pause)
      })
      return Transaction.run(attempt, options).pipe(
        Effect.onExit((exit) => Effect.sync(() => this.#conclude(errand, attempts, exit))),
        Effect.catchTag("Objection", () => Effect.void),
      )
    })
  }

  readonly #attempt = Effect.fnUntraced(
    { self: this },
    function* ({ isAudit, steps }: Errand, operation: Operation, pause: Effect.Effect<void>) {
      const call = (input: Input) =>
        Effect.filterOrFail(this.#call(input, operation), (output) => output !== false, () => new Objection())
      for (const [at, step] of steps.entries()) {
        if (at > 0) yield* pause
        yield* Effect.forEach(step, call, { concurrency: "unbounded", discard: true })
      }
      const reads = [{ seenBy: operation.memo, balances: inCoins(balancesIn(operation)) }]
      if (isAudit && BankHistory.violations({ total, reads }).length > 0) return yield* new Objection()
      operation.mayCommit = true
    },
  )

  #conclude({ isAudit }: Errand, attempts: ReadonlyArray<Operation>, exit: Exit.Exit<void, { readonly _tag: string }>) {
    const { reached } = this.#stage.situations
    const last = attempts.at(-1)
    if (last === undefined) return
    const outcome = outcomeOf(exit, last)
    this.#ledger.end(last, outcome)
    if (
      Option.exists(
        Exit.findErrorOption(exit),
        (error) => Predicate.hasProperty(error, "reason") && error.reason === "TooLong",
      )
    ) {
      reached("a client that stalled until its transaction timed out")
    }
    if (outcome === "failed" || outcome === "unknown") return
    if (isAudit) {
      this.#ledger.audited(last.memo, balancesIn(last))
      return reached("an audit of all accounts")
    }
    if (outcome === "rolled back") return reached("a withdrawal that was refused")
    const isSpread = new Set(last.calls.map(({ input }) => cityOf(input))).size > 1
    reached(isSpread ? "a commit over two clusters" : "a commit within one cluster")
    if (attempts.length > 1) reached("a commit at a later attempt")
  }

  #call(input: Input, { calls, memo }: Operation): Effect.Effect<Models.BankOutput, CallError> {
    return Effect.tap(this.#send(input, memo), (output) => Effect.sync(() => calls.push({ input, output })))
  }

  #send(input: Input, memo: string): Effect.Effect<Models.BankOutput, CallError> {
    const bank = this.#banks[cityOf(input)]
    switch (input._tag) {
      case "Deposit":
        return Effect.as(bank.Deposit({ ...input, memo }), null)
      case "Withdraw":
        return bank.Withdraw({ ...input, memo }).pipe(
          Effect.as(true),
          Effect.catchTag("Overdrawn", () => Effect.succeed(false)),
        )
      case "Balance":
        return bank.Balance(input)
      case "Range":
        return bank.Range(input)
    }
  }
}
