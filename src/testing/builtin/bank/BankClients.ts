/**
 * The workload of the bank: clients that work, stall and die, and those that must get through once faults have ended.
 *
 * @module
 */
import { Array, Data, Effect, Exit, Option, Predicate, type Result, Schedule, type Scope, Stream } from "effect"
import { messageOf } from "../../../internal/messageOf.ts"
import type { CallError } from "../../../replicated/client/errors.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../../../replicated/client/ReplicatedClientService.ts"
import * as Transaction from "../../../replicated/client/transactions/Transaction.ts"
import type { TypedClient } from "../../../replicated/client/TypedClient.ts"
import { mayBeDone } from "../../campaign/services/Workload.ts"
import type { Stage } from "../../campaign/Subject.ts"
import { BankHistory, type Models } from "../../checking/mod.ts"
import type { Dice } from "../../faults/Dice.ts"
import { type Balances, Bank, type Procedures } from "./Bank.ts"
import {
  at,
  type BankConfig,
  type BankStage,
  type Both,
  cities,
  citiesOf,
  type City,
  inEach,
  otherThan,
} from "./config.ts"
import {
  allOf,
  cityOf,
  drawAudit,
  drawDeadlock,
  drawPlain,
  drawTour,
  drawTransfer,
  inCoins,
  type Input,
  type Ledger,
  type Operation,
  type Outcome,
  total,
  type TransactionPlan,
} from "./Ledger.ts"

/** The error with which a transaction gives up by itself: a withdrawal was refused, or an audit found another total. */
class Rollback extends Data.TaggedError("Rollback") {}

interface TransactionOptions extends Transaction.Options {
  /** Runs between two steps. */
  readonly pause: Effect.Effect<void>
}

const balancesIn = ({ calls }: Operation): Balances =>
  Object.fromEntries(calls.flatMap(({ output }) => typeof output === "object" && output ? Object.entries(output) : []))

const outcomeOf = (exit: Exit.Exit<unknown, { readonly _tag: string }>, { mayCommit }: Operation): Outcome => {
  if (Exit.isSuccess(exit)) return "committed"
  const error = Option.getOrUndefined(Exit.findErrorOption(exit))
  if (error instanceof Rollback) return "rolled back"
  return mayCommit && (error === undefined || mayBeDone(error)) ? "unknown" : "failed"
}

/** A client of all banks. It makes one operation at a time, and writes what it asks and hears into the ledger. */
class BankClient {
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

  /** Runs a plan as a transaction. Succeeds if that commits, or gives up by itself. */
  transact(
    plan: TransactionPlan,
    { pause, ...options }: TransactionOptions,
  ): Effect.Effect<void, CallError | Transaction.TransactionError> {
    return Effect.suspend(() => {
      const attempts: Array<Operation> = []
      const attempt = Effect.suspend(() => {
        const [earlier, operation] = [attempts.at(-1), this.#ledger.begin(this.#name)]
        if (earlier !== undefined) this.#ledger.end(earlier, "failed")
        attempts.push(operation)
        return this.#attempt(plan, operation, pause)
      })
      return Transaction.run(attempt, options).pipe(
        Effect.onExit((exit) => Effect.sync(() => this.#conclude(plan, attempts, exit))),
        Effect.catchTag("Rollback", () => Effect.void),
      )
    })
  }

  readonly #attempt = Effect.fnUntraced(
    { self: this },
    function* ({ isAudit, steps }: TransactionPlan, operation: Operation, pause: Effect.Effect<void>) {
      const call = (input: Input) =>
        Effect.filterOrFail(this.#call(input, operation), (output) => output !== false, () => new Rollback())
      for (const [index, step] of steps.entries()) {
        if (index > 0) yield* pause
        yield* Effect.forEach(step, call, { concurrency: "unbounded", discard: true })
      }
      const reads = [{ seenBy: operation.memo, balances: inCoins(balancesIn(operation)) }]
      if (isAudit && BankHistory.violations({ total, reads }).length > 0) return yield* new Rollback()
      operation.mayCommit = true
    },
  )

  #conclude(
    { isAudit }: TransactionPlan,
    attempts: ReadonlyArray<Operation>,
    exit: Exit.Exit<void, { readonly _tag: string }>,
  ) {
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
    const bank = at(this.#banks, cityOf(input))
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

/** Makes a new client of a cluster. */
export type Connect = (city: City) => Effect.Effect<ReplicatedClientService, never, Scope.Scope>

export type BankShape = Pick<BankConfig, "frailty" | "latencyMs" | "pauseMs" | "thinkMs" | "timeoutMs">

export interface Dependencies {
  readonly clusters: Both<unknown>
  readonly connect: Connect
  readonly ledger: Ledger
  readonly dice: Dice
  readonly stage: Stage
  /** Whether clients have ceased to stall and to die. */
  readonly isCalm: () => boolean
}

/** How the operations of one turn have ended. One in which the client died is left out. */
type Results = ReadonlyArray<Result.Result<unknown, CallError | Transaction.TransactionError>>

const resultsOf = <A, E>(operation: Effect.Effect<A, E>) => Effect.map(Effect.result(operation), Array.of)

/** The pause between two attempts of an operation that must succeed. */
const again = Schedule.spaced("100 millis")

/** The clients of one day, or of one run on live clusters. */
export class BankClients {
  readonly #dependencies: Dependencies
  readonly #cities: ReadonlyArray<City>
  #count = 0

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies
    this.#cities = citiesOf(dependencies.clusters)
  }

  /** Passes the changes of a bank to the ledger, from the first on. */
  watch(city: City): Effect.Effect<void> {
    const { connect, ledger, stage } = this.#dependencies
    return Stream.runForEach(Bank.watch({ from: 1 }), ({ changes }) => Effect.sync(() => ledger.watched(changes))).pipe(
      Effect.provideServiceEffect(ReplicatedClient, connect(city)),
      Effect.catch((error) => Effect.sync(() => stage.violated(`the watch of ${city} ended: ${messageOf(error)}`))),
      Effect.scoped,
    )
  }

  /** Returns once all banks answer, and transactions that contend with each other and with the load are through. */
  contend({ pauseMs }: BankShape): Effect.Effect<void> {
    const { dice, stage } = this.#dependencies
    const compete = (plan: TransactionPlan) =>
      this.#insist((bankClient) =>
        Effect.tapErrorTag(
          bankClient.transact(plan, { pause: Effect.sleep(pauseMs) }),
          "TransactionAborted",
          ({ message }) => Effect.sync(() => stage.violated(`without faults, ${message}`, "liveness")),
        )
      )
    return Effect.gen({ self: this }, function* () {
      yield* Effect.forEach(this.#cities, (city) => this.#insist((bankClient) => bankClient.plain(allOf(city))))
      const plans = [drawAudit(dice, this.#cities), ...cities.map((city) => drawTransfer(dice, city, otherThan(city)))]
      yield* Effect.forEach(plans, compete, { concurrency: "unbounded" })
    })
  }

  /** Audits the banks. Returns once the watches have seen a last payment to each, and so all earlier ones. */
  get close(): Effect.Effect<void> {
    const { dice, ledger } = this.#dependencies
    return Effect.gen({ self: this }, function* () {
      yield* this.#insist((bankClient) => bankClient.transact(drawAudit(dice, this.#cities), { pause: Effect.void }))
      for (const city of this.#cities) {
        const last = yield* this.#insist((bankClient) =>
          bankClient.plain({ _tag: "Deposit", account: `${city}/a`, amount: 1 })
        )
        while (!ledger.hasSeen(last)) yield* Effect.sleep(50)
      }
    })
  }

  /** One turn of a client, after a pause. Nothing must leave the client once it has called `die`. */
  act(bankClient: BankClient, shape: BankShape, die: () => void): Effect.Effect<Results> {
    const [{ dice, isCalm, stage }, { frailty, latencyMs, pauseMs, thinkMs, timeoutMs }] = [this.#dependencies, shape]
    const happens = () => !isCalm() && dice.isDrawn(frailty)
    const transact = (plan: TransactionPlan): Effect.Effect<Results> => {
      const stalls = happens()
      const pause = Effect.suspend(() => Effect.sleep(dice.below(stalls ? 2 * timeoutMs : pauseMs)))
      const work = resultsOf(bankClient.transact(plan, { pause, timeout: timeoutMs, retryFor: 2 * timeoutMs }))
      if (!happens()) return work
      const death = Effect.map(Effect.sleep(dice.below(plan.steps.length * (pauseMs + latencyMs + 30))), () => {
        die()
        stage.situations.reached("a client that died in a transaction")
        return []
      })
      return Effect.raceFirst(work, death)
    }
    const plain = Effect.suspend(() => resultsOf(bankClient.plain(drawPlain(dice))))
    const next = Effect.suspend((): Effect.Effect<Results> => {
      if (this.#cities.length > 2 && dice.isDrawn(1 / 2)) return transact(drawTour(dice, this.#cities))
      const payer = dice.oneOf(...cities)
      switch (dice.oneOf("abroad", "abroad", "deadlock", "at home", "audit", "plain", "plain", "plain")) {
        case "abroad":
          // A read right after a commit may find the other cluster still untold.
          return Effect.map(
            Effect.all([transact(drawTransfer(dice, payer, otherThan(payer))), ...dice.isDrawn(0.5) ? [plain] : []]),
            Array.flatten,
          )
        case "deadlock": {
          const [older, younger] = drawDeadlock(dice)
          const both = Effect.all([transact(older), Effect.delay(transact(younger), 1)], { concurrency: 2 })
          return Effect.map(both, Array.flatten)
        }
        case "at home":
          return transact(drawTransfer(dice, payer, payer))
        case "audit":
          return transact(drawAudit(dice, this.#cities))
        default:
          return plain
      }
    })
    return Effect.delay(next, dice.below(2 * thinkMs))
  }

  /** Repeats an operation of a new client until it succeeds. */
  #insist<A>(act: (bankClient: BankClient) => Effect.Effect<A, unknown>): Effect.Effect<A> {
    const bankClient = this.clientWith(this.#dependencies.connect)
    return Effect.scoped(Effect.flatMap(bankClient, (bankClient) => Effect.orDie(Effect.retry(act(bankClient), again))))
  }

  clientWith(connect: Connect): Effect.Effect<BankClient, never, Scope.Scope> {
    const { clusters, ledger, stage } = this.#dependencies
    const banks = inEach(clusters, (city) => Effect.provideServiceEffect(Bank.client, ReplicatedClient, connect(city)))
    return Effect.map(banks, (banks) => new BankClient(`c${this.#count++}`, banks, ledger, stage))
  }
}
