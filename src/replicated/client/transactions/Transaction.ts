/**
 * Transactions: calls of typed clients, in one cluster or in several, that take effect together or not at all. They are
 * strictly serializable.
 *
 * @module
 */
import { Clock, Duration, Effect, Exit, Formatter, Function, type Request, type RequestResolver } from "effect"
import { checkOptions } from "../../../internal/options.ts"
import { monotonicMs } from "../../../internal/time/monotonicMs.ts"
import { maxAttemptMs } from "../../wire/limits.ts"
import type { Listed } from "../../wire/transactions.ts"
import type { QueryError } from "../errors.ts"
import { asOneUser } from "../owners.ts"
import { ReplicatedClient } from "../ReplicatedClient.ts"
import { Again, Attempt, type Participant, type Stop, TransactionAborted, type TransactionError } from "./Attempt.ts"
import * as Batches from "./batches.ts"
import { Current, type Enclosing } from "./Current.ts"
import * as Requests from "./requests.ts"

export type { Cluster, Listed } from "../../wire/transactions.ts"
export type { TransactionError } from "./Attempt.ts"

/** Options of a transaction. */
export interface Options {
  /**
   * How long one attempt may take, up to a minute. If its client dies, its locks stay that long. Default: 5 seconds.
   */
  readonly timeout?: Duration.Input | undefined
  /** How long after its start a transaction may begin another attempt. Default: 30 seconds. */
  readonly retryFor?: Duration.Input | undefined
}

const millisOf = (name: string, input: Duration.Input, [min, max]: readonly [number, number], cure: string) => {
  const ms = Duration.toMillis(input)
  if (ms >= min && ms <= max) return Math.ceil(ms)
  throw new RangeError(`the option "${name}" of a transaction is ${Formatter.format(input)}: ${cure}`)
}

const settle = (options: Options): { readonly timeoutMs: number; readonly retryForMs: number } => {
  const { retryFor = 30_000, timeout = 5000 } = options
  return {
    timeoutMs: millisOf(
      "timeout",
      timeout,
      [1, maxAttemptMs],
      `set a duration of up to a minute, such as "5 seconds"`,
    ),
    retryForMs: millisOf("retryFor", retryFor, [0, Infinity], `set a duration, such as "30 seconds"`),
  }
}

/** Ends an attempt whose code has ended. Its failure is returned only if its reads were consistent. */
const conclude = <A, E>(attempt: Attempt, exit: Exit.Exit<A, E>): Effect.Effect<Exit.Exit<A, E>, Stop> => {
  const { stop } = attempt
  if (stop === undefined && Exit.isSuccess(exit)) return Effect.as(attempt.commit(), exit)
  return Effect.flatMap(attempt.rollBack(), (again) => {
    if (stop !== undefined) return Effect.fail(stop)
    return again === undefined || Exit.hasInterrupts(exit) ? Effect.succeed(exit) : Effect.fail(again)
  })
}

const attempts = Effect.fnUntraced(function* <A, E, R>(body: Effect.Effect<A, E, R>, options: Options) {
  const { retryForMs, timeoutMs } = settle(options)
  const clock = yield* Clock.Clock
  let id: string | undefined
  const idAt = (home: Participant) => id ??= home.nextId()
  const [beganMs, startMs] = [Math.floor(clock.currentTimeMillisUnsafe()), monotonicMs(clock)]
  for (let number = 1;; number++) {
    const attempt = new Attempt({ idAt, number, beganMs, timeoutMs }, () => monotonicMs(clock))
    const outcome = yield* Effect.result(
      Effect.uninterruptibleMask((restore) =>
        Effect.flatMap(Effect.exit(restore(attempt.run(body))), (exit) => conclude(attempt, exit))
      ),
    )
    if (outcome._tag === "Success") return yield* outcome.success
    if (!(outcome.failure instanceof Again)) return yield* outcome.failure
    if (monotonicMs(clock) - startMs >= retryForMs) {
      const which = number === 1 ? "in its only attempt" : `none of its ${number} attempts got through, and in the last`
      const problem = `${which} ${outcome.failure.problem}`
      return yield* new TransactionAborted({ reason: "GaveUp", problem })
    }
    // The first retries follow at once: they wait in the queue of the lock.
    if (number > 3) yield* Effect.sleep(Math.min(2 ** (number - 2), 200))
  }
})

/** A nested transaction cannot be rolled back by itself, so its failure keeps the outer one from committing. */
const within = <A, E, R>(outer: Enclosing, body: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.onError(
    body,
    () => Effect.sync(() => outer.spoil("a nested transaction failed; let its error end the outer one too")),
  )

/**
 * Runs an effect as a transaction. The calls of typed clients within it take effect together when it succeeds. If it fails
 * or is interrupted, none does. Procedures that are `NonTransactional` take no part.
 *
 * Once the commit has been sent, an interruption waits for it and does not undo it. So a timeout around `run` can fail
 * although the transaction has committed.
 *
 * After a conflict the effect is interrupted and runs again, so it should do nothing else that must happen only once.
 * A nested transaction joins the outer one, and uses the outer one's options.
 *
 * @example
 * ```ts
 * import { KeyValue, Transaction } from "@synod/synod"
 * import { Effect } from "effect"
 *
 * const move = Effect.gen(function* () {
 *   const store = yield* KeyValue.client
 *   yield* Transaction.run(Effect.gen(function* () {
 *     const soup = yield* store.Get({ key: "today" })
 *     if (soup !== null) yield* store.Put({ key: "yesterday", value: soup.value })
 *     yield* store.Delete({ key: "today" })
 *   }))
 * })
 * ```
 */
export const run: {
  (options?: Options): <A, E, R>(body: Effect.Effect<A, E, R>) => Effect.Effect<A, E | TransactionError, R>
  <A, E, R>(body: Effect.Effect<A, E, R>, options?: Options): Effect.Effect<A, E | TransactionError, R>
} = Function.dual(
  (args) => Effect.isEffect(args[0]) || typeof args[0] === "function",
  <A, E, R>(body: Effect.Effect<A, E, R>, options: Options = {}) => {
    if (!Effect.isEffect(body)) throw new TypeError("Transaction.run takes an effect: wrap a generator in Effect.gen")
    return Effect.withFiber((fiber) => {
      checkOptions("Transaction.run", options, { timeout: "duration", retryFor: "duration" }, "all")
      const outer = fiber.getRef(Current)
      return outer === undefined ? asOneUser(attempts(body, options)) : within(outer, body)
    })
  },
)

/** Runs an effect outside the transaction around it. Its calls take effect at once, and wait for that transaction's locks. */
export const outside = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Batches.place(effect, undefined)

/**
 * Makes a resolver split each batch by the transactions of its callers, and run each part in its own. Only a resolver that was
 * created before Synod was imported needs this: later ones do it by themselves.
 */
export const resolver = <A extends Request.Any>(
  self: RequestResolver.RequestResolver<A>,
): RequestResolver.RequestResolver<A> => Batches.splitting(self)

// Programs create their resolvers before their first transaction.
Batches.splitAll()

/** The transactions that are open in a cluster, and its commits that other clusters have yet to finish. */
export const list: Effect.Effect<ReadonlyArray<Listed>, QueryError, ReplicatedClient> = ReplicatedClient.use(
  Requests.list,
)

/**
 * Ends a transaction in one cluster, by its name in `list`. If the home answers, the home decides, and a different outcome
 * is `Rejected`. Otherwise your outcome counts. So use this only if the home is gone for good, and give every cluster the
 * same outcome.
 */
export const end = (
  name: string,
  outcome: "committed" | "aborted",
): Effect.Effect<void, QueryError, ReplicatedClient> =>
  ReplicatedClient.use((client) => Requests.end(client, { name, outcome }))
