/**
 * The procedures and gauges with which operators see and mend executions.
 *
 * @module
 */
import { Clock, Effect, Iterable, Option, Schema, Struct } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { violated } from "../../../internal/invariant.ts"
import * as Table from "../../../model/Table.ts"
import { Bounded } from "../../../replicated/machine/service/annotations.ts"
import type * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import { ReadOnly } from "../../../replicated/ReplicatedService.ts"
import { maxDeletedSteps, maxPurgedExecutions, maxRowsPerCall } from "../../limits.ts"
import { ageGauge, count, type Counter, countGauge, countRpc, latestMsOf, PageSize, purgeRpc } from "../admin.ts"
import { Portion } from "../Portion.ts"
import { Embedded, find, keyOf, without } from "../rows.ts"
import { ageMsOf, type Execution, keyOfStep, type State, statusOf, withoutSetbacks } from "./Execution.ts"
import { ExecutionNotFound, Filter, Named, Status, Summary, Tally, WrongExecutionState } from "./operators.ts"
import { Page } from "./procedures.ts"
import { abort, andThen, answering, clear, type Moved, pageOf, resume, startOver, store } from "./transitions.ts"

/** The workflows that have executions, after a given one. */
const workflowsOf = ({ executions }: State, after?: string): Iterable<string> =>
  Iterable.unfold(after, (last) =>
    Option.map(
      // In a key, the length of an id follows the workflow, and a colon comes after all digits.
      Table.first(executions, { gt: last === undefined ? undefined : `${keyOf(last)}:` }),
      ({ workflow }) => [workflow, workflow],
    ))

/** The executions of a workflow that are in a state, and have been since `latestMs` if that is given. */
const inState = (workflow: string, state: Status, latestMs?: number) =>
  ({
    index: "status",
    prefix: [state, workflow],
    lte: latestMs === undefined ? undefined : [state, workflow, latestMs] as const,
  }) as const

const tallyOf = ({ executions }: State, workflow: string, state: Status, nowMs: number, latestMs?: number): Tally => {
  const range = inState(workflow, state, latestMs)
  const oldest = Option.getOrUndefined(Table.first(executions, range))
  return { workflow, state, count: Table.count(executions, range), ageMs: oldest ? ageMsOf(oldest, nowMs) : null }
}

const counter: Counter<State, Status, Tally> = {
  label: "workflow",
  clock: "nowMs",
  statuses: Status.literals,
  namesOf: workflowsOf,
  tallyOf,
}

export const gauges: ReplicatedService.Gauges<State> = {
  synod_workflow_executions: countGauge(counter, "executions of a workflow in a state"),
  synod_workflow_oldest_seconds: ageGauge(counter, "how long the oldest execution has waited for a runner, or 0", [
    "ready",
    "retrying",
  ]),
}

const refusal = Schema.Union([ExecutionNotFound, WrongExecutionState])

/** The procedures for operators. If an answer has a `next`, pass it as `after` to get more. */
export const Procedures = RpcGroup.make(
  countRpc(Filter.fields, Tally),
  // Within a state and a workflow, the oldest come first.
  Rpc.make("List", {
    payload: { ...Filter.fields, limit: PageSize, after: Schema.optionalKey(Table.Cursor) },
    success: Schema.Struct({ executions: Schema.Array(Summary), next: Schema.NullOr(Table.Cursor) }),
  }).annotate(ReadOnly, true),
  Rpc.make("Show", {
    payload: Named.fields,
    success: Schema.Struct({
      ...Summary.fields,
      payload: Schema.NullOr(Embedded),
      result: Schema.NullOr(Embedded),
      waitsFor: Schema.Array(Schema.Struct({ name: Schema.String, untilMs: Schema.NullOr(Schema.Number) })),
    }),
    error: ExecutionNotFound,
  }).annotate(ReadOnly, true),
  Rpc.make("Steps", { payload: { ...Named.fields, after: Schema.optionalKey(Schema.String) }, success: Page })
    .annotate(ReadOnly, true),
  // An execution that has failed or was cancelled starts from the beginning. Any other goes on from its steps.
  Rpc.make("Retry", { payload: Named.fields, error: refusal }),
  // With `force`, it ends at once, without a runner and so without its compensations.
  Rpc.make("Cancel", { payload: { ...Named.fields, force: Schema.optionalKey(Schema.Boolean) }, error: refusal }),
  // Executions that have not ended are cancelled by force first.
  purgeRpc({ workflow: Filter.fields.workflow, state: Status }),
  // Deletes the deferreds that were completed for executions which have not started, among a portion of all steps.
  Rpc.make("PurgeUnstarted", {
    payload: { after: Schema.optionalKey(Table.Cursor) },
    success: Schema.Struct({ purged: Schema.Natural, next: Schema.NullOr(Table.Cursor) }),
  }),
).annotateRpcs(Bounded, true)
export type Procedures = RpcGroup.Rpcs<typeof Procedures>

const summariesOf = (execution: Execution, nowMs: number): ReadonlyArray<Summary> => {
  const { id, interruption, problem: lastError = null, setbacks = 0, workflow } = execution
  const [state, ageMs] = [statusOf(execution), ageMsOf(execution, nowMs)]
  return state ? [{ workflow, id, state, ageMs, isInterrupted: interruption !== "none", setbacks, lastError }] : []
}

const lookUp = Effect.fnUntraced(
  function* ({ executions }: State, { id, workflow }: Pick<Execution, "workflow" | "id">) {
    const [execution, nowMs] = [find(executions, keyOf(workflow, id)), yield* Clock.currentTimeMillis]
    const summary = execution && summariesOf(execution, nowMs)[0]
    if (execution === undefined || summary === undefined) return yield* new ExecutionNotFound({ workflow, id })
    const refuse = (problem: string) => new WrongExecutionState({ workflow, id, state: summary.state, problem })
    return { execution, summary, refuse, nowMs }
  },
)

const lengthOf = ({ payload, stage }: Execution): number =>
  payload.length + ("result" in stage ? stage.result?.length ?? 0 : 0)

/** The length of the steps that go at once when an execution is purged. */
const lengthOfFirstSteps = ({ steps }: State, { key }: Execution): number =>
  Iterable.reduce(
    Iterable.take(Table.range(steps, { prefix: keyOf(key) }), maxDeletedSteps),
    0,
    (sum, { json }) => sum + json.length,
  )

/** A parent would start a child again whose result is gone. So a child that is cancelled here keeps that result. */
const purge = (state: State, key: string, nowMs: number): Moved => {
  const execution = find(state.executions, key) ?? violated("an execution is gone before it was purged")
  if (execution.stage._tag === "Ended") return clear(state, execution, false, nowMs)
  const aborted = abort(state, execution, "an operator has purged it", nowMs)
  return execution.parents.length > 0 ? aborted : andThen(aborted, (next) => purge(next, key, nowMs))
}

export const handlers: ReplicatedService.Handlers<RpcGroup.Rpcs<typeof Procedures>, State, string> = {
  *Count(state, asked) {
    return [state, count(counter, state, asked.workflow, asked, yield* Clock.currentTimeMillis)]
  },
  *List(state, { after, limit: most = 100, state: status, workflow }, call) {
    const nowMs = yield* Clock.currentTimeMillis
    const range = status === undefined ? { prefix: workflow === undefined ? "" : keyOf(workflow), after } : {
      index: "status",
      prefix: workflow === undefined ? [status] as const : [status, workflow] as const,
      after,
    } as const
    const limit = new Portion(most, call).limitFor(Table.range(state.executions, range), lengthOf)
    const { next, rows } = Table.page(state.executions, { ...range, limit })
    return [state, { executions: rows.flatMap((row) => summariesOf(row, nowMs)), next: Option.getOrNull(next) }]
  },
  *Show(state, asked) {
    const { execution: { key, payload, stage }, summary } = yield* lookUp(state, asked)
    const { awaited = [] } = stage._tag === "Suspended" ? stage : {}
    const waitsFor = awaited.map((name) => {
      const timer = find(state.timers, keyOfStep({ execution: key, name }))
      return { name, untilMs: timer?.atMs ?? null }
    })
    return [state, { ...summary, payload: payload || null, result: "result" in stage ? stage.result : null, waitsFor }]
  },
  *Steps(state, { after, id, workflow }) {
    return [state, pageOf(state, keyOf(workflow, id), after)]
  },
  *Retry(state, asked) {
    const { execution, nowMs, refuse, summary } = yield* lookUp(state, asked)
    if (["ready", "running", "completed"].includes(summary.state)) return yield* refuse("there is nothing to retry")
    const fresh = withoutSetbacks(execution)
    if (execution.stage._tag !== "Ended") return answering(resume(store(state, fresh), fresh, "none", nowMs), undefined)
    if (execution.payload === "") {
      return yield* refuse("an older version did not keep its payload; purge it, and execute it again")
    }
    return answering(startOver(state, execution, nowMs, nowMs), undefined)
  },
  *Cancel(state, { force = false, ...asked }) {
    const { execution, nowMs, refuse, summary } = yield* lookUp(state, asked)
    if (summary.state === "cancelled") return [state, undefined]
    if (execution.stage._tag === "Ended") return yield* refuse("it has ended already")
    const cancelled = force
      ? abort(state, execution, "an operator has cancelled it by force", nowMs)
      : resume(state, execution, "safe", nowMs)
    return answering(cancelled, undefined)
  },
  *Purge(state, { olderThanMs, state: status, workflow }, call) {
    const nowMs = yield* Clock.currentTimeMillis
    const latestMs = latestMsOf(olderThanMs, nowMs)
    const old = Iterable.flatMap(
      workflow === undefined ? workflowsOf(state) : [workflow],
      (name) => Table.range(state.executions, inState(name, status, latestMs)),
    )
    const portion = new Portion(maxPurgedExecutions, call)
    const keys = portion.take(old, (one) => lengthOf(one) + lengthOfFirstSteps(state, one)).map(Struct.get("key"))
    const moved = keys.reduce((moved: Moved, key) => andThen(moved, (next) => purge(next, key, nowMs)), [state, []])
    return answering(moved, { purged: keys.length, hasMore: portion.isFull })
  },
  *PurgeUnstarted(state, { after }, call) {
    const limit = new Portion(maxRowsPerCall, call).limitFor(
      Table.range(state.steps, { after }),
      ({ json }) => json.length,
    )
    const { next, rows } = Table.page(state.steps, { after, limit })
    const early = rows.filter(({ execution }) => !Table.has(state.executions, execution))
    return [{ ...state, steps: without(state.steps, early) }, { purged: early.length, next: Option.getOrNull(next) }]
  },
}
