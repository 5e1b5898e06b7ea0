/**
 * The executions of workflows, with the steps that they have taken and the timers that they wait for.
 *
 * @module
 */
import { Schema, Struct } from "effect"
import { unchecked } from "../../../model/storable/Storable.ts"
import * as Table from "../../../model/Table.ts"
import { foreverMs } from "../../limits.ts"
import { keyOf } from "../rows.ts"
import type { Status } from "./operators.ts"

/** Whether somebody has interrupted an execution. An unsafe interruption also stops the activities that are running. */
export const Interruption = Schema.Literals(["none", "safe", "unsafe"])
export type Interruption = typeof Interruption.Type

/** The span of the caller who started an execution. */
export const Trace = Schema.Struct({ traceId: Schema.String, spanId: Schema.String, sampled: Schema.Boolean })
export type Trace = typeof Trace.Type

const [sinceMs, untilMs] = [Schema.Number, Schema.Number]

/** A runner has the execution, and proves that by its ticket. The ticket is valid until another runner takes over. */
const Leased = Schema.TaggedStruct("Leased", {
  ticket: Schema.String,
  sinceMs,
  untilMs,
  leaseMs: Schema.Number,
  /** A lease that is not renewed lapses. After a delay, the execution is offered to other runners. */
  phase: Schema.Literals(["held", "lapsed", "offered"]),
  /** Counts what has happened to the execution during the lease: deferreds, ends of children, and interruptions. */
  events: Schema.Number,
})
export type Leased = typeof Leased.Type

/** A runner of an older version has the execution; see `older.ts`. */
const Running = Schema.TaggedStruct("Running", {
  ticket: Schema.String,
  untilMs,
  /** The deferreds that were completed during this run. */
  news: Schema.Array(Schema.String),
  /** Whether something has woken it during this run. Then it runs again, and does not suspend. */
  wakeUp: Schema.Literals(["none", "event", "order"]),
})
export type Running = typeof Running.Type

/** The result is kept until `untilMs`. Runners of older versions write no other fields. */
const Ended = Schema.TaggedStruct("Ended", {
  result: Schema.String,
  untilMs,
  sinceMs: Schema.optionalKey(sinceMs),
  hasFailed: Schema.optionalKey(Schema.Boolean),
  /** When to delete the next portion of the steps, if one call could not delete them all. */
  tidyMs: Schema.optionalKey(Schema.Number),
})
export type Ended = typeof Ended.Type

export const Execution = Schema.Struct({
  key: Schema.String,
  workflow: Schema.String,
  id: Schema.String,
  payload: Schema.String,
  /** The keys of the executions that wait for its end. */
  parents: Schema.Array(Schema.String),
  interruption: Interruption,
  /** How many ancestors it has, if any. */
  depth: Schema.optionalKey(Schema.Number),
  trace: Schema.optionalKey(Trace),
  /** How many runners in a row have lost it or given it up, without saving a step. */
  setbacks: Schema.optionalKey(Schema.Number),
  /** When an operator last retried it or one of its ancestors, after a failure. */
  retriedMs: Schema.optionalKey(Schema.Number),
  /** The latest setback or failure, in words. */
  problem: Schema.optionalKey(Schema.String),
  stage: Schema.Union([
    Schema.TaggedStruct("Ready", { sinceMs }),
    Leased,
    Running,
    /** A runner has given it up. */
    Schema.TaggedStruct("Delayed", { sinceMs, untilMs }),
    /** After a failure only an order wakes it. */
    Schema.TaggedStruct("Suspended", {
      result: Schema.String,
      hasFailed: Schema.Boolean,
      sinceMs: Schema.optionalKey(sinceMs),
      /** The first few deferreds and children that it waits for. Only operators read this. */
      awaited: Schema.optionalKey(Schema.Array(Schema.String)),
    }),
    Ended,
    /** The execution's steps are being deleted in portions. Then it is gone, or starts again. */
    Schema.TaggedStruct("Clearing", { untilMs, restarts: Schema.Boolean }),
  ]),
})
export type Execution = typeof Execution.Type

/** An execution that has made progress. */
export const withoutSetbacks = (execution: Execution): Execution => Struct.omit(execution, ["setbacks", "problem"])

/** How the results of successes begin, for those that do not say whether they have failed. */
const success = '{"_tag":"Complete","exit":{"_tag":"Success"'

/** The state of an execution; `undefined` while it is being deleted. */
export const statusOf = ({ interruption, stage }: Execution): Status | undefined => {
  switch (stage._tag) {
    case "Ready":
      return "ready"
    case "Running":
      return "running"
    case "Leased":
      return stage.phase === "held" ? "running" : "retrying"
    case "Delayed":
      return "retrying"
    case "Suspended":
      return stage.hasFailed ? "stuck" : "suspended"
    case "Ended":
      if (!(stage.hasFailed ?? !stage.result.startsWith(success))) return "completed"
      return interruption === "none" ? "failed" : "cancelled"
    case "Clearing":
      return stage.restarts ? "retrying" : undefined
  }
}

/** Since when an execution is in its stage, by the service's time. Runners of older versions do not always say. */
const sinceMsOf = ({ stage }: Execution): number | undefined =>
  "sinceMs" in stage && stage.sinceMs !== 0 ? stage.sinceMs : undefined

/** How long an execution has been in its stage; `null` if that is not known. */
export const ageMsOf = (execution: Execution, nowMs: number): number | null => {
  const sinceMs = sinceMsOf(execution)
  return sinceMs === undefined ? null : Math.max(nowMs - sinceMs, 0)
}

/** Children come first in line, since their parents take up room in runners while they wait. */
export const rankOf = ({ depth }: Pick<Execution, "depth">): number => depth === undefined ? 0 : -depth

const dueMsOf = ({ stage }: Execution): number | undefined => {
  if (stage._tag === "Ended") return stage.tidyMs ?? stage.untilMs
  if (stage._tag === "Leased" && stage.phase === "offered") return undefined
  return "untilMs" in stage ? stage.untilMs : undefined
}

const Executions = Table.schema(Execution, {
  key: ({ key }) => key,
  indexes: {
    ready: (execution) => {
      const { stage, workflow } = execution
      const isReady = stage._tag === "Ready" || (stage._tag === "Leased" && stage.phase === "offered")
      return isReady ? [workflow, rankOf(execution), stage.sinceMs] : undefined
    },
    ticket: ({ stage }) => "ticket" in stage ? stage.ticket : undefined,
    // The oldest come first, and those of unknown age last.
    status: (execution) => {
      const status = statusOf(execution)
      return status && [status, execution.workflow, sinceMsOf(execution) ?? foreverMs]
    },
  },
  due: dueMsOf,
  protected: true,
}).annotate(unchecked)

/** The result of an activity, a deferred or a child workflow, in JSON. The first one of its name is final. */
export const Step = Schema.Struct({ execution: Schema.String, name: Schema.String, json: Schema.String })
export type Step = typeof Step.Type

export const stepName = {
  activity: (name: string, attempt: number): string => `activity ${attempt} ${name}`,
  deferred: (name: string): string => `deferred ${name}`,
  childStarted: (key: string): string => `started ${key}`,
  childEnded: (key: string): string => `ended ${key}`,
}

export const keyOfStep = ({ execution, name }: Omit<Step, "json">): string => keyOf(execution, name)

const Steps = Table.schema(Step, { key: keyOfStep, protected: true }).annotate(unchecked)

/** A timer is a step that the service takes at a set date. Under older rules, it goes by the service's time. */
const Timer = Schema.Struct({ step: Step, atMs: Schema.Number, isDate: Schema.optionalKey(Schema.Boolean) })

const Timers = Table.schema(Timer, {
  key: ({ step }) => keyOfStep(step),
  due: ({ atMs, isDate }) => isDate ? undefined : atMs,
  dueDate: ({ atMs, isDate }) => isDate ? atMs : undefined,
  protected: true,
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
