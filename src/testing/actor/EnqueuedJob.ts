/**
 * A job that a test ends by hand, in place of a worker.
 *
 * @module
 */
import { Effect, Result, type Schema } from "effect"
import type { JobFailed } from "../../actors/JobFailed.ts"
import type { Ending } from "../../actors/jobs/Progress.ts"
import * as Outbox from "../../actors/Outbox.ts"
import type { JobTypes } from "../../actors/types.ts"
import { messageOf } from "../../internal/messageOf.ts"
import * as SchemaCodec from "../../runtime/SchemaCodec.ts"

/** A job that waits for the test to end it. */
export interface EnqueuedJob<Payload, Success, Error = never> {
  readonly payload: Payload
  readonly succeed: (value: Success) => Effect.Effect<void>
  /** Ends it with an error that it declares, or with `JobFailed`. */
  readonly fail: (error: Error | JobFailed) => Effect.Effect<void>
}

/** The payload of the procedure `_finish`. */
export interface Finish extends Ending {
  readonly entry: Outbox.EntryKey
  readonly id: string
}

/** Throws unless a job is the first of its lane. `waiting` has the jobs that have not ended, the oldest first. */
export const checkIsNext = (job: Outbox.Job, waiting: ReadonlyArray<Outbox.Job>): void => {
  const first = waiting.find(({ actor, lane, service }) =>
    actor === job.actor && lane === job.lane && service === job.service
  )
  if (first?.id === job.id) return
  throw new Error(`this job "${job.procedure}" has ended, or waits for another; end each once, in order`)
}

/** Offers an entry of an outbox to the test. `json` is its payload. */
export const enqueued = <Payload, Success, Failure>(
  types: JobTypes<string, Payload, Success, Failure>,
  job: Outbox.Job,
  json: Schema.Json,
  finish: (request: Finish) => Effect.Effect<void>,
): EnqueuedJob<Payload, Success, Failure> & { readonly id: string } => {
  const end = (ended: Result.Result<Success, Failure | JobFailed>) =>
    Effect.suspend(() =>
      finish({
        entry: Outbox.keyOf(job),
        id: job.id,
        result: JSON.stringify(SchemaCodec.make(types.result).encode(ended)),
        error: Result.isFailure(ended) ? messageOf(ended.failure) : null,
      })
    )
  return {
    id: job.id,
    payload: Effect.runSync(SchemaCodec.make(types.payload).decode(json)),
    succeed: (value) => end(Result.succeed(value)),
    fail: (error) => end(Result.fail(error)),
  }
}
