/**
 * The procedures behind `WorkflowEngine`. All of them are safe to repeat.
 *
 * @module
 */
import { Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly } from "../../../replicated/mod.ts"
import { Millis } from "../time.ts"
import { Interruption, Step } from "./Execution.ts"

/** The ticket of a run is void, because its lease has expired. */
export class RunLost extends Schema.TaggedError<RunLost>()("RunLost", {}) {}

/** All that a runner needs to run an execution. */
export const Assignment = Schema.Struct({
  ticket: Schema.String,
  key: Schema.String,
  id: Schema.String,
  payload: Schema.String,
  interruption: Interruption,
  steps: Schema.Array(Schema.Tuple([Schema.String, Schema.String])),
})
export type Assignment = typeof Assignment.Type

/** What has happened to an execution during a run, or `null` if the run is lost. */
export const News = Schema.NullOr(Schema.Struct({ interruption: Interruption, completed: Schema.Array(Schema.String) }))
export type News = typeof News.Type

const Result = Schema.NullOr(Schema.Struct({ json: Schema.String, isFinal: Schema.Boolean }))
export type Result = typeof Result.Type

const [key, ticket, name, json] = [Schema.String, Schema.String, Schema.String, Schema.String]

export const Procedures = RpcGroup.make(
  // For everybody.
  Rpc.make("Start", {
    payload: { workflow: Schema.String, id: Schema.String, payload: json, parent: Schema.NullOr(key) },
    success: Result,
  }),
  Rpc.make("Poll", { payload: { key }, success: Result }).annotate(ReadOnly, true),
  Rpc.make("Resume", { payload: { key, interruption: Interruption } }),
  Rpc.make("Complete", { payload: { step: Step, ticket: Schema.NullOr(ticket) }, error: RunLost }),
  Rpc.make("Lookup", { payload: { execution: key, name }, success: Schema.NullOr(json) }).annotate(ReadOnly, true),
  Rpc.make("SetTimer", { payload: { step: Step, afterMs: Millis } }),
  // For runners.
  Rpc.make("Claim", {
    payload: { workflow: Schema.String, most: Schema.Natural, leaseMs: Millis },
    success: Schema.Struct({ assignments: Schema.Array(Assignment), hasMore: Schema.Boolean }),
  }),
  Rpc.make("Renew", { payload: { tickets: Schema.Array(ticket), leaseMs: Millis }, success: Schema.Array(News) }),
  Rpc.make("Record", {
    payload: { ticket, name, json },
    success: Schema.Struct({ earlier: Schema.NullOr(json), interruption: Interruption }),
    error: RunLost,
  }),
  Rpc.make("Suspend", { payload: { ticket, result: json, hasFailed: Schema.Boolean }, error: RunLost }),
  Rpc.make("End", { payload: { ticket, result: json, keptMs: Millis }, error: RunLost }),
)
