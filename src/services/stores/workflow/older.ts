/**
 * The procedures that clients of disk format 5 call. Old log entries contain them too, so their outcome must not change.
 *
 * @module
 */
import { Clock, Effect, Iterable, Option, Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Table from "../../../model/Table.ts"
import type * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import { ReadOnly } from "../../../replicated/ReplicatedService.ts"
import { freshId } from "../../Leases.ts"
import { find, fitting, keyOf, Millis, without } from "../rows.ts"
import { type Execution, Interruption, keyOfStep, type Running, signal, type State, Step } from "./Execution.ts"
import { RunLost } from "./procedures.ts"
import { announceEnd, answering, complete, enqueue, hasReady, resultOf, start, store } from "./transitions.ts"

const [key, ticket, name, json] = [Schema.String, Schema.String, Schema.String, Schema.String]

const Assignment = Schema.Struct({
  ticket,
  key,
  id: Schema.String,
  payload: json,
  interruption: Interruption,
  steps: Schema.Array(Schema.Tuple([name, json])),
})
type Assignment = typeof Assignment.Type

const News = Schema.NullOr(Schema.Struct({ interruption: Interruption, completed: Schema.Array(name) }))
const Result = Schema.NullOr(Schema.Struct({ json, isFinal: Schema.Boolean }))

export const Procedures = RpcGroup.make(
  Rpc.make("Start", {
    payload: { workflow: Schema.String, id: Schema.String, payload: json, parent: Schema.NullOr(key) },
    success: Result,
  }),
  Rpc.make("Poll", { payload: { key }, success: Result }).annotate(ReadOnly, true),
  Rpc.make("Complete", { payload: { step: Step, ticket: Schema.NullOr(ticket) }, error: RunLost }),
  Rpc.make("Lookup", { payload: { execution: key, name }, success: Schema.NullOr(json) }).annotate(ReadOnly, true),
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

type Held = Execution & { readonly stage: Running }

const heldBy = ({ executions }: State, ticket: string): Held | undefined => {
  const execution = Option.getOrUndefined(Table.getBy(executions, "ticket", ticket))
  return execution?.stage._tag === "Running" ? { ...execution, stage: execution.stage } : undefined
}

const fence = (state: State, ticket: string): Effect.Effect<Held, RunLost> => {
  const execution = heldBy(state, ticket)
  return execution === undefined ? Effect.fail(new RunLost()) : Effect.succeed(execution)
}

const resultOrNull = (state: State, key: string): typeof Result.Type => {
  const result = resultOf(state, key)
  return typeof result === "string" ? null : result
}

const assignmentOf = ({ steps }: State, { id, interruption, key, payload, stage }: Held): Assignment => ({
  ticket: stage.ticket,
  key,
  id,
  payload,
  interruption,
  steps: Array.from(Table.range(steps, { prefix: keyOf(key) }), ({ json, name }) => [name, json]),
})

const lengthOf = ({ payload, steps }: Assignment): number =>
  steps.reduce((length, [name, json]) => length + name.length + json.length, payload.length)

export const handlers: ReplicatedService.Handlers<RpcGroup.Rpcs<typeof Procedures>, State, string> = {
  *Start(state, { parent, ...asked }) {
    const moved = start(state, asked, parent, yield* Clock.currentTimeMillis)
    return answering(moved, resultOrNull(state, keyOf(asked.workflow, asked.id)))
  },
  *Poll(state, { key }) {
    return [state, resultOrNull(state, key)]
  },
  *Complete(state, { step, ticket }) {
    if (ticket !== null) yield* fence(state, ticket)
    return answering(complete(state, step, yield* Clock.currentTimeMillis), undefined)
  },
  *Lookup(state, step) {
    return [state, find(state.steps, keyOfStep(step))?.json ?? null]
  },
  *Claim(state, { leaseMs, most, workflow }) {
    const [batch, untilMs] = [yield* freshId, (yield* Clock.currentTimeMillis) + leaseMs]
    const running = (ticket: string): Running => ({ _tag: "Running", ticket, untilMs, news: [], wakeUp: "none" })
    const first = Array.from(
      Iterable.take(Table.range(state.executions, { index: "ready", prefix: [workflow] }), most),
      (execution, index) => ({ ...execution, stage: running(`${batch}-${index}`) }),
    )
    const assignments = fitting(Iterable.map(first, (held) => assignmentOf(state, held)), lengthOf)
    const next = first.slice(0, assignments.length).reduce(store, state)
    return [next, { assignments, hasMore: hasReady(next, workflow) }]
  },
  *Renew(state, { leaseMs, tickets }) {
    const untilMs = (yield* Clock.currentTimeMillis) + leaseMs
    const found = tickets.map((ticket) => heldBy(state, ticket))
    const renewed = found.flatMap((held) => held ? [{ ...held, stage: { ...held.stage, untilMs } }] : [])
    const news = found.map((held) => held ? { interruption: held.interruption, completed: held.stage.news } : null)
    return [renewed.reduce(store, state), news]
  },
  *Record(state, { json, name, ticket }) {
    const { interruption, key } = yield* fence(state, ticket)
    const step = { execution: key, name, json }
    const earlier = find(state.steps, keyOfStep(step))?.json ?? null
    return [earlier === null ? { ...state, steps: Table.set(state.steps, step) } : state, { earlier, interruption }]
  },
  *Suspend(state, { hasFailed, result, ticket }) {
    const [execution, nowMs] = [yield* fence(state, ticket), yield* Clock.currentTimeMillis]
    const { key, stage: { wakeUp } } = execution
    if (wakeUp === "order" || (wakeUp === "event" && !hasFailed)) {
      return answering(enqueue(state, execution, nowMs), undefined)
    }
    const stage = { _tag: "Suspended", result, hasFailed } as const
    return [store(state, { ...execution, stage }), undefined, [signal.result(key)]]
  },
  *End(state, { keptMs, result, ticket }) {
    const [execution, nowMs] = [yield* fence(state, ticket), yield* Clock.currentTimeMillis]
    const [{ executions, steps, timers }, own] = [state, { prefix: keyOf(execution.key) }]
    const stage = { _tag: "Ended", result, untilMs: nowMs + keptMs } as const
    const ended: State = {
      executions: Table.set(executions, { ...execution, payload: "", parents: [], stage }),
      steps: without(steps, Table.range(steps, own)),
      timers: without(timers, Table.range(timers, own)),
    }
    return answering(announceEnd(ended, execution, nowMs), undefined)
  },
}
