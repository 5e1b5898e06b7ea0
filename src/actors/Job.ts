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
import { type Cause, Duration, Effect, Schedule, Schema, SchemaIssue, type Scope } from "effect"
import { once } from "../internal/memoize.ts"
import { checkOptions } from "../internal/options.ts"
import type { ReplicatedClient, ReplicatedService } from "../replicated/mod.ts"
import * as SchemaCodec from "../runtime/SchemaCodec.ts"
import { withTurn } from "./Current.ts"
import { JobFailed } from "./JobFailed.ts"
import type { JobTypes } from "./types.ts"
import * as Worker from "./worker.ts"

export type { Attempt, Worker } from "./worker.ts"
export type { Offer } from "./delivery.ts"

/** The options of `Job.make`. */
export interface Options<Payload, Success, Error, E> {
  readonly payload: Schema.Codec<Payload, unknown>
  /** Default: `Schema.Void`. */
  readonly success?: Schema.Codec<Success, unknown>
  /** The errors that are an answer, such as a declined card. They are not retried. Default: none. */
  readonly error?: Schema.Codec<Error, unknown>
  /** When to try again after any other error. Default: ten times, after 1, 2, 4, … seconds. */
  readonly retry?: Schedule.Schedule<unknown, NoInfer<E> | Cause.TimeoutError>
  /** An attempt that takes longer is interrupted, and fails. Default: one minute. */
  readonly timeout?: Duration.Input
  /** The most attempts that run at once, in each partition. Default: 16. */
  readonly concurrency?: number
  readonly run: (
    payload: NoInfer<Payload>,
    attempt: Worker.Attempt,
  ) => Effect.Effect<NoInfer<Success>, E, ReplicatedClient | Scope.Scope>
}

/** The options of `enqueue`. */
export interface EnqueueOptions {
  /** Jobs of one actor with the same key here run one at a time, in their order. Default: no order. */
  readonly orderBy?: string | number | undefined
}

/** Any job. */
export interface AnyJob extends JobTypes<string, unknown, unknown, unknown> {
  /** For the services of the actors that use it. */
  readonly worker: Worker.Worker
}

/** A job. List it in `uses` of the actors that enqueue it. */
export interface Job<Name extends string, Payload, Success, Error = never>
  extends JobTypes<Name, Payload, Success, Error> {
  /** In a handler, enqueues it. */
  readonly enqueue: (
    payload: Payload,
    options?: EnqueueOptions,
  ) => Effect.Effect<void, never, ReplicatedService.Uses<Name>>
  readonly worker: Worker.Worker
}

const forms = {
  payload: "any",
  success: "any",
  error: "any",
  retry: "any",
  timeout: "duration",
  concurrency: "number",
  run: "function",
} as const

const standardRetry = Schedule.upTo(Schedule.exponential("1 second"), { times: 10 })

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
  if (!Number.isInteger(concurrency) || concurrency < 1) {
    throw new TypeError(`"concurrency" of the job "${name}" is ${concurrency}; use a whole number from 1 on`)
  }
  const timeout = Duration.fromInputUnsafe(options.timeout ?? "1 minute")
  if (!Duration.isPositive(timeout)) throw new TypeError(`"timeout" of the job "${name}" must be positive`)
  const ended: Schema.Top = Schema.Result(success, options.error ? Schema.Union([error, JobFailed]) : JobFailed)
  // Without a Schema, `Success` and `Error` have their defaults.
  const result = ended as JobTypes<Name, Payload, Success, Error>["result"]
  const work: object = { name, payload, result, isAnswer: Schema.is(error), concurrency, retry, timeout, run }
  const payloads = once(() => SchemaCodec.make(payload))
  const refuse = (issue: SchemaIssue.Issue) =>
    Effect.die(new TypeError(`a job "${name}" does not match its Schema: ${SchemaIssue.makeFormatterDefault()(issue)}`))
  const enqueue = (given: Payload, options: EnqueueOptions = {}) => {
    checkOptions(`${name}.enqueue`, options, { orderBy: "any" }, "all")
    return Effect.flatMap(
      Effect.catch(payload.makeEffect(given), refuse),
      (made) =>
        withTurn(
          `${name}.enqueue`,
          (turn) => turn.enqueue(name, JSON.stringify(payloads().encode(made)), JSON.stringify(options.orderBy)),
        ),
    )
  }
  // The worker passes `run` only decoded payloads, and `retry` only the errors of `run`.
  return { _tag: "Job", name, payload, result, enqueue, worker: Worker.make(work as Worker.Work) }
}
