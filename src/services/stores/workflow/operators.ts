/**
 * What operators see of executions, and what they can ask for.
 *
 * @module
 */
import { Schema } from "effect"

/** The states of executions that go on. One that is stuck does so only when somebody retries or cancels it. */
export const underWay = ["ready", "running", "retrying", "suspended", "stuck"] as const

/** The states of executions that have ended. */
export const endings = ["completed", "failed", "cancelled"] as const

/** The state of an execution. */
export const Status = Schema.Literals([...underWay, ...endings])
export type Status = typeof Status.Type

/** The group has no such execution. It has never started, or its result is no longer kept. */
export class ExecutionNotFound extends Schema.TaggedError<ExecutionNotFound>()("ExecutionNotFound", {
  workflow: Schema.String,
  id: Schema.String,
}) {
  override get message(): string {
    const [id, workflow] = [this.id, this.workflow].map((text) => JSON.stringify(text))
    return `there is no execution ${id} of ${workflow}: list the executions to find its id`
  }
}

/** The execution is in a state in which this cannot be done. Nothing was done. */
export class WrongExecutionState extends Schema.TaggedError<WrongExecutionState>()("WrongExecutionState", {
  workflow: Schema.String,
  id: Schema.String,
  state: Status,
  problem: Schema.String,
}) {
  override get message(): string {
    return `execution ${JSON.stringify(this.id)} of ${JSON.stringify(this.workflow)} is ${this.state}: ${this.problem}`
  }
}

/** Names an execution. */
export const Named = Schema.Struct({ workflow: Schema.String, id: Schema.String })
export type Named = typeof Named.Type

/** An execution in a list. */
export const Summary = Schema.Struct({
  workflow: Schema.String,
  id: Schema.String,
  state: Status,
  /** How long it has been in its state; `null` if that is not known. */
  ageMs: Schema.NullOr(Schema.Number),
  isInterrupted: Schema.Boolean,
  /** How many runners in a row have lost it or given it up. */
  setbacks: Schema.Natural,
  lastError: Schema.NullOr(Schema.String),
})
export type Summary = typeof Summary.Type

/** An execution with the JSON of its payload and of its result, as far as it has them. */
export interface Details extends Summary {
  readonly payload: string | null
  readonly result: string | null
  /** Up to ten of the deferreds, sleeps and children that a suspended execution waits for. A sleep has its date. */
  readonly waitsFor: ReadonlyArray<{ readonly name: string; readonly untilMs: number | null }>
}

/** The executions of a workflow in one state. */
export const Tally = Schema.Struct({
  workflow: Schema.String,
  state: Status,
  count: Schema.Natural,
  /** The age of the oldest; `null` if none is known. */
  ageMs: Schema.NullOr(Schema.Number),
})
export type Tally = typeof Tally.Type

/** Selects executions. */
export const Filter = Schema.Struct({ workflow: Schema.optionalKey(Schema.String), state: Schema.optionalKey(Status) })
export type Filter = typeof Filter.Type
