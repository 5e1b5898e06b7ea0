/**
 * What operators see of executions, and what they can ask for.
 *
 * @module
 */
import { Schema } from "effect"
import type * as Table from "../../../model/Table.ts"
import type { Procedure } from "../../Procedure.ts"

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
export interface Named {
  readonly workflow: string
  readonly id: string
}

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
export interface Filter {
  readonly workflow?: string
  readonly state?: Status
}

/** The procedures for operators. If an answer has a `next`, pass it as `after` to get more. */
export type Procedures =
  | Procedure<
    "Count",
    Filter & { readonly olderThanMs?: number; readonly after?: string },
    { readonly tallies: ReadonlyArray<Tally>; readonly next: string | null }
  >
  | Procedure<
    "List",
    Filter & { readonly limit?: number; readonly after?: Table.Cursor },
    { readonly executions: ReadonlyArray<Summary>; readonly next: Table.Cursor | null }
  >
  | Procedure<"Show", Named, Details, ExecutionNotFound>
  | Procedure<
    "Steps",
    Named & { readonly after?: string },
    { readonly steps: ReadonlyArray<{ readonly name: string; readonly json: string }>; readonly hasMore: boolean }
  >
  | Procedure<"Retry", Named, void, ExecutionNotFound | WrongExecutionState>
  | Procedure<"Cancel", Named & { readonly force?: boolean }, void, ExecutionNotFound | WrongExecutionState>
  | Procedure<
    "Purge",
    Filter & { readonly state: Status; readonly olderThanMs?: number },
    { readonly purged: number; readonly hasMore: boolean }
  >
  | Procedure<
    "PurgeUnstarted",
    { readonly after?: Table.Cursor },
    { readonly purged: number; readonly next: Table.Cursor | null }
  >
