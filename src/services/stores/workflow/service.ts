/**
 * Workflows as a replicated service. It keeps their progress and fires their timers. Runners claim the executions that are
 * ready, and run their code.
 *
 * @module
 */
import { Array as Arr, Clock, Effect, Iterable, Option, Schema } from "effect"
import * as Table from "../../../model/Table.ts"
import { ReplicatedService } from "../../../replicated/mod.ts"
import { freshId } from "../../Leases.ts"
import { letIn } from "../letIn.ts"
import { find, fitting, keyOf } from "../rows.ts"
import { type Execution, initial, keyOfStep, type Running, State } from "./Execution.ts"
import { type Assignment, Procedures, type Result, RunLost } from "./procedures.ts"
import {
  complete,
  end,
  enqueue,
  expire,
  fire,
  hasReady,
  type Held,
  type Moved,
  store,
  suspend,
  wake,
} from "./transitions.ts"

const answering = <const A>([state, signals]: Moved, answer: A) => [state, answer, signals] as const

const heldBy = ({ executions }: State, ticket: string): Held | undefined => {
  const execution = Option.getOrUndefined(Table.getBy(executions, "ticket", ticket))
  return execution?.stage._tag === "Running" ? { ...execution, stage: execution.stage } : undefined
}

/** Refuses the write of a runner that has lost its execution. */
const fence = (state: State, ticket: string): Effect.Effect<Held, RunLost> => {
  const execution = heldBy(state, ticket)
  return execution === undefined ? Effect.fail(new RunLost()) : Effect.succeed(execution)
}

const resultOf = (execution: Execution | undefined): Result =>
  execution !== undefined && "result" in execution.stage
    ? { json: execution.stage.result, isFinal: execution.stage._tag === "Ended" }
    : null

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

/** The service behind `WorkflowEngine`. */
export const Workflows = ReplicatedService.make("EffectWorkflows", {
  rpcs: Procedures,
  state: State,
  initial,
  changes: Schema.String,
  handlers: {
    *Start(state, { parent, ...asked }) {
      const [key, parents] = [keyOf(asked.workflow, asked.id), Arr.fromNullishOr(parent)]
      const known = find(state.executions, key)
      if (known === undefined) {
        const nowMs = yield* Clock.currentTimeMillis
        return answering(enqueue(state, { ...asked, key, parents, interruption: "none" }, nowMs), null)
      }
      if (parent === null || known.stage._tag === "Ended") return [state, resultOf(known)]
      return [store(state, { ...known, parents: Arr.union(known.parents, parents) }), resultOf(known)]
    },
    *Poll(state, { key }) {
      return [state, resultOf(find(state.executions, key))]
    },
    *Resume(state, { interruption, key }) {
      const known = find(state.executions, key)
      if (known === undefined) return [state, undefined]
      const isStronger = known.interruption === "none" || interruption === "unsafe"
      const marked = isStronger ? store(state, { ...known, interruption }) : state
      return answering(wake(marked, key, { by: "order" }, yield* Clock.currentTimeMillis), undefined)
    },
    *Complete(state, { step, ticket }) {
      if (ticket !== null) yield* fence(state, ticket)
      return answering(complete(state, step, yield* Clock.currentTimeMillis), undefined)
    },
    *Lookup(state, step) {
      return [state, find(state.steps, keyOfStep(step))?.json ?? null]
    },
    *SetTimer(state, { afterMs, step }) {
      if (find(state.timers, keyOfStep(step)) !== undefined) return [state, undefined]
      const timers = Table.set(state.timers, { step, atMs: (yield* Clock.currentTimeMillis) + afterMs })
      return [{ ...state, timers }, undefined]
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
    *Suspend(state, asked) {
      const execution = yield* fence(state, asked.ticket)
      return answering(suspend(state, execution, asked, yield* Clock.currentTimeMillis), undefined)
    },
    *End(state, asked) {
      const execution = yield* fence(state, asked.ticket)
      return answering(end(state, execution, asked, yield* Clock.currentTimeMillis), undefined)
    },
  },
  onDue: {
    *timers(state, { step }) {
      return fire(state, step, yield* Clock.currentTimeMillis)
    },
    *executions(state, execution) {
      return expire(state, execution)
    },
  },
  deadlines: {
    isReplaced: true,
    next: ({ executions, timers }) => {
      const [one, other] = [Table.nextDueMs(executions), Table.nextDueMs(timers)]
      return one === undefined || other === undefined ? one ?? other : Math.min(one, other)
    },
    *onDue(state) {
      const nowMs = yield* Clock.currentTimeMillis
      const timer = Table.first(state.timers, { index: "due", lte: nowMs })
      if (Option.isSome(timer)) return fire(state, timer.value.step, nowMs)
      return expire(state, Option.getOrThrow(Table.first(state.executions, { index: "due" })))
    },
  },
  // Only new executions must wait for room.
  whenFull: {
    Resume: letIn,
    Complete: letIn,
    SetTimer: letIn,
    Claim: letIn,
    Renew: letIn,
    Record: letIn,
    Suspend: letIn,
    End: letIn,
  },
})

/** A client of the service. */
export type Group = Effect.Success<typeof Workflows.client>
