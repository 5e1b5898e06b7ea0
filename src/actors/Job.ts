/**
 * Jobs: the way from an actor to the outside. A handler enqueues one in its own write set. Its worker is any Effect, and runs
 * outside the log, at least once. Its result returns to the actor as a message, exactly once.
 *
 * @example
 * ```ts
 * import { Job } from "@synod/synod"
 * import { Effect, Schedule, Schema } from "effect"
 *
 * const Ping = Job.make("Ping", {
 *   payload: Schema.Struct({ url: Schema.String }),
 *   success: Schema.Int,
 *   retry: Schedule.spaced("1 minute"),
 *   run: ({ url }) => Effect.tryPromise(async (signal) => (await fetch(url, { signal })).status),
 * })
 * ```
 * @module
 */
import { type Cause, type Cron, Duration, Effect, Schedule, Schema, SchemaIssue, type Scope } from "effect"
import { once } from "../internal/memoize.ts"
import { checkOptions } from "../internal/options.ts"
import type { OfPayload } from "../replicated/machine/deploy/Migration.ts"
import type { ReplicatedClient, ReplicatedService } from "../replicated/mod.ts"
import * as SchemaCodec from "../runtime/SchemaCodec.ts"
import { withTurn } from "./Current.ts"
import { failureOf, isAnswerOf } from "./jobs/declared.ts"
import { ResultMigrations, type ResultSteps } from "./jobs/ResultMigrations.ts"
import { problemWithSchedule } from "./jobs/Retries.ts"
import type { Attempt, Definition, Worker } from "./jobs/Work.ts"
import { makeWorker } from "./jobs/worker.ts"
import { check as checkMigrations, PayloadMigrations } from "./PayloadMigrations.ts"
import type { JobTypes } from "./types.ts"

export * from "./jobs/StandIn.ts"
export type { ResultSteps }
export type { Attempt, Offer, Worker } from "./jobs/Work.ts"

/** The options of `Job.make`. */
export interface Options<Payload, Success, Error, E> {
  readonly payload: Schema.Codec<Payload, unknown>
  /** The steps that convert the payloads of waiting jobs, the oldest first. Make them with `Migration.payload`. Default: none. */
  readonly migrations?: ReadonlyArray<OfPayload>
  /** The steps that convert results which wait for `onResult`, or come from an earlier version's worker. Default: none. */
  readonly resultMigrations?: ResultSteps
  /** Default: `Schema.Void`. */
  readonly success?: Schema.Codec<Success, unknown>
  /** The errors that are an answer, such as a declined card. They are not retried. Default: none. */
  readonly error?: Schema.Codec<Error, unknown>
  /** When to try again after any other error, as with `Effect.retry`. Default: ten times, after 1, 2, 4, … seconds. */
  readonly retry?: Schedule.Schedule<unknown, E | Cause.TimeoutError, Cron.CronParseError>
  /** An attempt that takes longer is interrupted, and fails. Default: one minute. */
  readonly timeout?: Duration.Input
  /** The most attempts that run at once, in each partition. Default: 16. */
  readonly concurrency?: number
  readonly run: (
    payload: NoInfer<Payload>,
    attempt: Attempt,
  ) => Effect.Effect<NoInfer<Success>, E, ReplicatedClient | Scope.Scope>
}

/** The options of `enqueue`. */
export interface EnqueueOptions {
  /** One actor's jobs of this kind with the same key here run one at a time, in their order. Default: no order. */
  readonly orderBy?: string | number | undefined
  /** The name by which `cancel` finds it. Several jobs may share one. Default: none. */
  readonly name?: string | undefined
}

/** Any job. */
export interface AnyJob extends JobTypes<string, unknown, unknown, unknown> {
  /** The Schema of its declared error, if it has one. */
  readonly error?: Schema.Codec<unknown, unknown> | undefined
  /** For the services of the actors that use it. */
  readonly worker: Worker
}

/** A job. List it in `uses` of the actors that enqueue it. */
export interface Job<Name extends string, Payload, Success, Error = never>
  extends JobTypes<Name, Payload, Success, Error> {
  /** The Schema of its declared error, if it has one. */
  readonly error?: Schema.Codec<Error, unknown> | undefined
  /** In a handler, enqueues it. */
  readonly enqueue: (
    payload: Payload,
    options?: EnqueueOptions,
  ) => Effect.Effect<void, never, ReplicatedService.Uses<Name>>
  /**
   * In a handler, cancels the actor's jobs with this name that have not ended. A running attempt is interrupted. Once it has
   * stopped, `onResult` gets a `JobFailed` whose reason is "Cancelled".
   */
  readonly cancel: (name: string) => Effect.Effect<void, never, ReplicatedService.Uses<Name>>
  readonly worker: Worker
}

const forms = {
  payload: "any",
  migrations: "array",
  resultMigrations: "any",
  success: "any",
  error: "any",
  retry: "any",
  timeout: "duration",
  concurrency: "number",
  run: "function",
} as const

const standardRetry = Schedule.upTo(Schedule.exponential("1 second"), { times: 10 })

const checkConcurrency = (name: string, concurrency: number): void => {
  if (Number.isSafeInteger(concurrency) && concurrency >= 1) return
  throw new TypeError(`"concurrency" of the job "${name}" is ${concurrency}; use a whole number from 1 to 2 ** 53 - 1`)
}

const migrationsIn = (name: string, { migrations = [] }: Pick<Options<never, never, never, never>, "migrations">) => {
  checkMigrations(`the job "${name}"`, migrations)
  return new PayloadMigrations(migrations)
}

/** Defines a job. Its name must be unique in the program. */
export const make = <const Name extends string, Payload, E, Success = void, Error = never>(
  name: Name,
  options: Options<Payload, Success, Error, E>,
): Job<Name, Payload, Success, Error> => {
  checkOptions(`the job "${name}"`, options, forms, "all")
  const { concurrency = 16, error = Schema.Never, payload, retry = standardRetry, run, success = Schema.Void } = options
  if (![payload, success, error].every(Schema.isSchema)) {
    throw new TypeError(`"payload", "success" and "error" of the job "${name}" must be Schemas; use Schema.Struct`)
  }
  checkConcurrency(name, concurrency)
  const timeout = Duration.fromInputUnsafe(options.timeout ?? "1 minute")
  if (!Duration.isPositive(timeout)) throw new TypeError(`"timeout" of the job "${name}" must be positive`)
  const problem = problemWithSchedule(retry)
  if (problem !== undefined) throw new TypeError(`"retry" of the job "${name}" ${problem}`)
  const migrations = migrationsIn(name, options)
  const ended: Schema.Top = Schema.Result(success, failureOf(options.error))
  // Without a Schema, `Success` and `Error` have their defaults.
  const result = ended as JobTypes<Name, Payload, Success, Error>["result"]
  const work: object = {
    name,
    payload,
    migrations,
    resultMigrations: new ResultMigrations(name, options.resultMigrations),
    result,
    isAnswer: isAnswerOf(error),
    concurrency,
    retry,
    timeout,
    run,
  }
  const payloads = once(() => SchemaCodec.make(payload))
  const refuse = (issue: SchemaIssue.Issue) =>
    Effect.die(new TypeError(`a job "${name}" does not match its Schema: ${SchemaIssue.makeFormatterDefault()(issue)}`))
  const enqueue = (given: Payload, options: EnqueueOptions = {}) => {
    checkOptions(`${name}.enqueue`, options, { orderBy: "any", name: "string" }, "all")
    const made = Effect.catch(payload.makeEffect(given), refuse)
    return withTurn(`${name}.enqueue`, (turn) =>
      Effect.flatMap(made, (valid) =>
        turn.enqueue({
          job: name,
          payload: payloads().encode(valid),
          orderBy: JSON.stringify(options.orderBy),
          name: options.name,
          ...migrations.stamp,
        })))
  }
  const cancel = (given: string) => {
    if (typeof given !== "string") throw new TypeError(`${name}.cancel takes the "name" that ${name}.enqueue was given`)
    return withTurn(`${name}.cancel`, (turn) => turn.cancelJobs(name, given))
  }
  // The worker passes `run` only decoded payloads, and `retry` only the errors of `run`.
  return {
    _tag: "Job",
    name,
    payload,
    result,
    error: options.error,
    enqueue,
    cancel,
    worker: makeWorker(work as Definition),
  }
}
