/**
 * What a test or a search runs in place of a job's own `run`.
 *
 * @module
 */
import { type Effect, Predicate, type Scope } from "effect"
import type { ReplicatedClient } from "../../replicated/mod.ts"
import type { JobTypes } from "../types.ts"
import { type Attempt, type Worker, works } from "./Work.ts"

/** Takes the place of a job's `run` in a test. Make one with `Job.standIn`. */
export interface StandIn {
  readonly _tag: "StandIn"
  readonly job: JobTypes<string, unknown, unknown, unknown>
  /** One attempt. It gets only payloads of that job. */
  readonly run: (payload: unknown, attempt: Attempt) => Effect.Effect<unknown, unknown, ReplicatedClient | Scope.Scope>
}

/**
 * Makes a stand-in for a job. It gets the same arguments as the job's `run`, and its errors count in the same way: a declared
 * one is the job's result, and any other one fails the attempt. Leave the function out to ask for the job's own `run`.
 */
export const standIn = <Payload, Success, Error>(
  job: JobTypes<string, Payload, Success, Error> & { readonly worker: Worker },
  run?: (
    payload: NoInfer<Payload>,
    attempt: Attempt,
  ) => Effect.Effect<NoInfer<Success>, unknown, ReplicatedClient | Scope.Scope>,
): StandIn => {
  const work = Predicate.isTagged(job, "Job") ? works.get(job.worker.offer) : undefined
  if (work === undefined || !(run === undefined || Predicate.isFunction(run))) {
    throw new TypeError("Job.standIn takes a job and a function, as in Job.standIn(Mail, () => Effect.void)")
  }
  // Only the payloads of this job reach it.
  return { _tag: "StandIn", job, run: (run ?? work.run) as StandIn["run"] }
}
