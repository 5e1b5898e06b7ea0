/**
 * What operators see of jobs, and what they can ask for.
 *
 * @module
 */
import { Schema } from "effect"

/** The states of jobs that are still to be done. */
export const underWay = ["delayed", "ready", "running"] as const

/** The states of jobs that have ended. */
export const endings = ["completed", "failed"] as const

/** The state of a job. */
export const JobState = Schema.Literals([...underWay, ...endings])
export type JobState = typeof JobState.Type

/** A queue has no job with this id. */
export class JobNotFound extends Schema.TaggedError<JobNotFound>()("JobNotFound", {
  queue: Schema.String,
  id: Schema.String,
}) {
  override get message(): string {
    return `queue "${this.queue}" has no job "${this.id}"; it may have been completed or purged. ` +
      '"synod queues list" shows names and ids, which differ from those of "synod messages"; the queues of actors begin with "job/". ' +
      'If an actor\'s job waits behind another with the same orderBy, only "synod messages list --all" shows it'
  }
}

/** The state of a job does not allow what was asked. */
export class WrongJobState extends Schema.TaggedError<WrongJobState>()("WrongJobState", {
  queue: Schema.String,
  id: Schema.String,
  state: JobState,
}) {
  override get message(): string {
    const cure = this.state === "running"
      ? "wait for the attempt to end, or cancel it"
      : "to repeat it, offer it under a new id"
    return `job "${this.id}" of queue "${this.queue}" is ${this.state}; ${cure}`
  }
}

/** Names a job. */
export const Named = Schema.Struct({ queue: Schema.String, id: Schema.String })
export type Named = typeof Named.Type

/** A job without its value. */
export const Job = Schema.Struct({
  queue: Schema.String,
  id: Schema.String,
  state: JobState,
  /** The time since it ended, or else since it became ready: negative while it is delayed, and `null` if not known. */
  ageMs: Schema.NullOr(Schema.Finite),
  attempts: Schema.Natural,
  lastError: Schema.NullOr(Schema.String),
  /** The actor that has enqueued it, if any. */
  actor: Schema.optionalKey(Schema.Struct({ type: Schema.String, key: Schema.Json })),
})
export type Job = typeof Job.Type

/** The jobs of a queue in one state. */
export const Tally = Schema.Struct({
  queue: Schema.String,
  state: JobState,
  count: Schema.Natural,
  /** The age of the oldest; `null` if none is known. */
  ageMs: Schema.NullOr(Schema.Finite),
})
export type Tally = typeof Tally.Type

/** Selects jobs. */
export const Filter = Schema.Struct({ queue: Schema.optionalKey(Schema.String), state: Schema.optionalKey(JobState) })
export type Filter = typeof Filter.Type
