/**
 * The procedures behind `WorkflowEngine`. All of them are safe to repeat.
 *
 * @module
 */
import { Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { ReadOnly } from "../../../replicated/ReplicatedService.ts"
import { Embedded, Millis } from "../rows.ts"
import { Interruption, Step, Trace } from "./Execution.ts"

/** The ticket of a run is void: another runner has the execution, or an operator has ended it. */
export class RunLost extends Schema.TaggedError<RunLost>()("RunLost", {}) {}

const [key, ticket, name, json] = [Schema.String, Schema.String, Schema.String, Embedded]

/** Some steps of an execution. If there are more, ask for those after the last name. */
export const Page = Schema.Struct({
  steps: Schema.Array(Schema.Struct({ name, json })),
  hasMore: Schema.Boolean,
})
export type Page = typeof Page.Type

/** What has happened to an execution during a lease. */
export const News = Schema.Struct({ interruption: Interruption, events: Schema.Natural })
export type News = typeof News.Type

/** What a runner needs to run an execution. */
export const Assignment = Schema.Struct({
  ticket,
  key,
  id: Schema.String,
  payload: json,
  trace: Schema.NullOr(Trace),
  news: News,
  first: Page,
})
export type Assignment = typeof Assignment.Type

/** A runner's request for executions. Each has a `number` of its own. Roots are executions without a parent. */
export const Wanted = Schema.Struct({
  workflow: Schema.String,
  runner: Schema.String,
  number: Schema.Natural,
  most: Schema.Natural,
  mostRoots: Schema.Natural,
  leaseMs: Millis,
})
export type Wanted = typeof Wanted.Type

/** An execution has a result while it is suspended, and a final one when it has ended. */
export const Result = Schema.Union([
  Schema.Struct({ json, isFinal: Schema.Boolean }),
  Schema.Literals(["pending", "unknown"]),
])
export type Result = typeof Result.Type

/** A failure in words, for operators. */
const problem = Schema.NullOr(Schema.String)

export const Procedures = RpcGroup.make(
  // For everybody.
  Rpc.make("Execute", {
    payload: {
      workflow: Schema.String,
      id: Schema.String,
      payload: json,
      parent: Schema.NullOr(key),
      trace: Schema.optionalKey(Trace),
    },
    success: Result,
  }),
  Rpc.make("ReadResult", { payload: { key }, success: Result }).annotate(ReadOnly, true),
  Rpc.make("Resume", { payload: { key, interruption: Interruption } }),
  Rpc.make("Resolve", { payload: { execution: key, name, json, ticket: Schema.NullOr(ticket) }, error: RunLost }),
  Rpc.make("ReadStep", { payload: { execution: key, name }, success: Schema.NullOr(json) }).annotate(ReadOnly, true),
  Rpc.make("SetTimer", { payload: { step: Step, afterMs: Millis } }),
  // For runners. A runner joins to get its name, since the random numbers of two processes may have the same seed.
  Rpc.make("Join", { success: Schema.String }),
  Rpc.make("Take", {
    payload: Wanted,
    success: Schema.Struct({
      assignments: Schema.Array(Assignment),
      kept: Schema.Array(ticket),
      hasMore: Schema.Boolean,
    }),
  }),
  Rpc.make("ReadSteps", { payload: { execution: key, after: Schema.optionalKey(name) }, success: Page })
    .annotate(ReadOnly, true),
  Rpc.make("Extend", { payload: { tickets: Schema.Array(ticket) }, success: Schema.Array(Schema.NullOr(News)) }),
  Rpc.make("Save", {
    payload: { ticket, name, json },
    success: Schema.Struct({ earlier: Schema.NullOr(json), news: News }),
    error: RunLost,
  }),
  // Suspends the execution, unless more events have happened than the runner has seen. Then it answers with the news.
  Rpc.make("Pause", {
    payload: { ticket, seen: Schema.Natural, result: json, problem, awaited: Schema.Array(name) },
    success: Schema.NullOr(News),
    error: RunLost,
  }),
  Rpc.make("Finish", { payload: { ticket, result: json, problem, keptMs: Millis }, error: RunLost }),
  // Gives an execution back. With a problem, the next attempt is delayed.
  Rpc.make("Release", { payload: { ticket, problem } }),
)
