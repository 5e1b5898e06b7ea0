/**
 * The executions of workflows, with the steps that they have taken and the timers that they wait for.
 *
 * @module
 */
import { Schema } from "effect"
import { unchecked } from "../../../model/storable/Storable.ts"
import * as Table from "../../../model/Table.ts"
import { keyOf } from "../rows.ts"

/** Whether somebody has interrupted an execution. After a safe interruption its compensations run. */
export const Interruption = Schema.Literals(["none", "safe", "unsafe"])
export type Interruption = typeof Interruption.Type

/** A runner has the execution under a lease, and proves that by its ticket. */
const Running = Schema.TaggedStruct("Running", {
  ticket: Schema.String,
  untilMs: Schema.Number,
  /** The deferreds that were completed during this run. */
  news: Schema.Array(Schema.String),
  /** Whether something has woken it during this run. Then it runs again, and does not suspend. */
  wakeUp: Schema.Literals(["none", "event", "order"]),
})
export type Running = typeof Running.Type

export const Execution = Schema.Struct({
  key: Schema.String,
  workflow: Schema.String,
  id: Schema.String,
  payload: Schema.String,
  /** The keys of the executions that wait for its end. */
  parents: Schema.Array(Schema.String),
  interruption: Interruption,
  stage: Schema.Union([
    Schema.TaggedStruct("Ready", { sinceMs: Schema.Number }),
    Running,
    /** After a failure only an order wakes it. */
    Schema.TaggedStruct("Suspended", { result: Schema.String, hasFailed: Schema.Boolean }),
    Schema.TaggedStruct("Ended", { result: Schema.String, untilMs: Schema.Number }),
  ]),
})
export type Execution = typeof Execution.Type

const Executions = Table.schema(Execution, {
  key: ({ key }) => key,
  indexes: {
    ready: ({ stage, workflow }) => stage._tag === "Ready" ? [workflow, stage.sinceMs] : undefined,
    ticket: ({ stage }) => stage._tag === "Running" ? stage.ticket : undefined,
  },
  due: ({ stage }) => "untilMs" in stage ? stage.untilMs : undefined,
}).annotate(unchecked)

/** The result of an activity, a deferred or a child workflow, in JSON. The first one of its name is final. */
export const Step = Schema.Struct({ execution: Schema.String, name: Schema.String, json: Schema.String })
export type Step = typeof Step.Type

/** The names of the steps of an execution. */
export const stepName = {
  activity: (name: string, attempt: number): string => `activity ${attempt} ${name}`,
  deferred: (name: string): string => `deferred ${name}`,
  childStarted: (key: string): string => `started ${key}`,
  childEnded: (key: string): string => `ended ${key}`,
}

export const keyOfStep = ({ execution, name }: Omit<Step, "json">): string => keyOf(execution, name)

const Steps = Table.schema(Step, { key: keyOfStep }).annotate(unchecked)

/** A timer is a step that the service takes at a set time. */
const Timers = Table.schema(Schema.Struct({ step: Step, atMs: Schema.Number }), {
  key: ({ step }) => keyOfStep(step),
  due: ({ atMs }) => atMs,
}).annotate(unchecked)

export const State = Schema.Struct({ executions: Executions, steps: Steps, timers: Timers })
export type State = typeof State.Type

export const initial: State = {
  executions: Table.empty(Executions),
  steps: Table.empty(Steps),
  timers: Table.empty(Timers),
}

/** The names of the service's signals. */
export const signal = {
  /** The workflow has executions that wait for a runner, and had none before. */
  ready: (workflow: string): string => `ready ${workflow}`,
  /** The run has news. */
  news: (ticket: string): string => `news ${ticket}`,
  /** The execution has suspended or ended. */
  result: (key: string): string => `result ${key}`,
  /** The execution has ended. */
  end: (key: string): string => `end ${key}`,
}
