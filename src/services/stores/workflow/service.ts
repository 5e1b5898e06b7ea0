/**
 * Workflows as a replicated service. It keeps their progress and fires their timers. Runners take the executions that are
 * ready, and run their code.
 *
 * @module
 */
import { Clock, Effect, Option, Record, Schema } from "effect"
import { violated } from "../../../internal/invariant.ts"
import * as Table from "../../../model/Table.ts"
import { NonTransactional } from "../../../replicated/machine/service/annotations.ts"
import * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import { freshId } from "../../Leases.ts"
import { find, fitting, fromReserve, keyOf, letIn, whileReserveIsAmple } from "../rows.ts"
import * as Admin from "./admin.ts"
import { type Execution, initial, keyOfStep, signal, State, withoutSetbacks } from "./Execution.ts"
import * as Older from "./older.ts"
import { Procedures } from "./procedures.ts"
import * as Transitions from "./transitions.ts"
import { andThen, answering, extended, fence, heldBy, type Moved, newsOf, resultOf, store } from "./transitions.ts"

/** Moves on an execution whose time has come. */
const expire = Effect.fnUntraced(function* (state: State, execution: Execution): Effect.fn.Return<Moved> {
  const [{ stage }, nowMs] = [execution, yield* Clock.currentTimeMillis]
  switch (stage._tag) {
    case "Leased":
      return yield* Transitions.lapse(state, execution, stage, nowMs)
    case "Running":
      yield* Transitions.noteLoss(execution)
      return Transitions.enqueue(state, execution, 0)
    case "Delayed":
      return Transitions.enqueue(state, execution, nowMs)
    case "Ended":
      if (stage.tidyMs !== undefined) return [Transitions.tidy(state, execution, stage, nowMs), []]
      if (stage.hasFailed !== undefined) return Transitions.clear(state, execution, false, nowMs)
      return [{ ...state, executions: Table.remove(state.executions, execution.key) }, []]
    case "Clearing":
      return Transitions.clear(state, execution, stage.restarts, nowMs)
    default:
      return violated(`an execution that is ${stage._tag} is never due`)
  }
})

/** An end with a short result frees more than it takes. */
const ending = (asked: { readonly result: string }, full: ReplicatedService.Fullness) =>
  asked.result.length < 1024 ? undefined : fromReserve(asked, full)

/** The service behind `WorkflowEngine`. */
export const Workflows = ReplicatedService.make("EffectWorkflows", {
  rpcs: Procedures.merge(Admin.Procedures, Older.Procedures).annotateRpcs(NonTransactional, true),
  state: State,
  initial,
  changes: Schema.String,
  handlers: {
    ...Admin.handlers,
    ...Older.handlers,
    *Execute(state, { parent, ...asked }) {
      const above = parent === null ? undefined : find(state.executions, parent)
      const placed = above === undefined ? asked : { ...asked, depth: (above.depth ?? 0) + 1 }
      const [key, nowMs] = [keyOf(asked.workflow, asked.id), yield* Clock.currentTimeMillis]
      const retried: Moved = above === undefined ? [state, []] : Transitions.retryChild(state, key, above, nowMs)
      const moved = andThen(retried, (next) => Transitions.start(next, placed, parent, nowMs))
      return answering(moved, resultOf(moved[0], key))
    },
    *ReadResult(state, { key }) {
      return [state, resultOf(state, key)]
    },
    *Resume(state, { interruption, key }) {
      const known = find(state.executions, key)
      if (known === undefined) return [state, undefined]
      return answering(Transitions.resume(state, known, interruption, yield* Clock.currentTimeMillis), undefined)
    },
    *Resolve(state, { ticket, ...step }) {
      if (ticket !== null) yield* fence(state, ticket)
      return answering(Transitions.complete(state, step, yield* Clock.currentTimeMillis), undefined)
    },
    *ReadStep(state, step) {
      return [state, find(state.steps, keyOfStep(step))?.json ?? null]
    },
    *SetTimer(state, { afterMs, step }, { dateMs }) {
      if (find(state.timers, keyOfStep(step)) !== undefined) return [state, undefined]
      const timer = dateMs === undefined
        ? { step, atMs: (yield* Clock.currentTimeMillis) + afterMs }
        : { step, atMs: dateMs + afterMs, isDate: true }
      return [{ ...state, timers: Table.set(state.timers, timer) }, undefined]
    },
    *Join(state) {
      return [state, yield* freshId]
    },
    *Take(state, wanted) {
      const nowMs = yield* Clock.currentTimeMillis
      const [next, taken, own] = yield* Transitions.take(
        state,
        wanted,
        (line) => fitting(line, Transitions.assignedLength),
        nowMs,
      )
      const assignments = taken.map((held) => Transitions.assignmentOf(state, held))
      const kept = own.map(({ stage }) => stage.ticket)
      return [next, { assignments, kept, hasMore: Transitions.hasReady(next, wanted.workflow) }]
    },
    *ReadSteps(state, { after, execution }) {
      return [state, Transitions.pageOf(state, execution, after)]
    },
    *Extend(state, { tickets }) {
      const [found, nowMs] = [tickets.map((ticket) => heldBy(state, ticket)), yield* Clock.currentTimeMillis]
      const renewed = found.flatMap((held) => held ? [extended(held, nowMs)] : [])
      return [renewed.reduce(store, state), found.map((held) => held ? newsOf(held) : null)]
    },
    *Save(state, { json, name, ticket }) {
      const held = yield* fence(state, ticket)
      const step = { execution: held.key, name, json }
      const answer = { earlier: find(state.steps, keyOfStep(step))?.json ?? null, news: newsOf(held) }
      if (answer.earlier !== null) return [state, answer]
      const saved = { ...state, steps: Table.set(state.steps, step) }
      if (held.setbacks === undefined && held.stage.phase === "held") return [saved, answer]
      return [store(saved, withoutSetbacks(extended(held, yield* Clock.currentTimeMillis))), answer]
    },
    *Pause(state, { awaited, problem, result, seen, ticket }) {
      const [held, sinceMs] = [yield* fence(state, ticket), yield* Clock.currentTimeMillis]
      if (held.stage.events > seen) return [state, newsOf(held)]
      if (problem !== null) yield* Transitions.countFailure(held)
      const stage = { _tag: "Suspended", result, hasFailed: problem !== null, sinceMs, awaited } as const
      const suspended = { ...withoutSetbacks(held), ...problem !== null && { problem }, stage }
      return [store(state, suspended), null, [signal.result(held.key)]]
    },
    *Finish(state, { ticket, ...ending }) {
      const held = yield* fence(state, ticket)
      if (ending.problem !== null && held.interruption === "none") yield* Transitions.countFailure(held)
      return answering(Transitions.end(state, held, ending, yield* Clock.currentTimeMillis), undefined)
    },
    *Release(state, { problem, ticket }) {
      const [held, nowMs] = [heldBy(state, ticket), yield* Clock.currentTimeMillis]
      if (held === undefined) return [state, undefined]
      // It keeps its place in line.
      if (problem === null) return answering(Transitions.enqueue(state, held, held.stage.sinceMs), undefined)
      return answering(yield* Transitions.postpone(state, held, problem, nowMs), undefined)
    },
  },
  onDue: {
    *timers(state, { step }) {
      return Transitions.fire(state, step, yield* Clock.currentTimeMillis)
    },
    executions: expire,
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
      if (Option.isSome(timer)) return Transitions.fire(state, timer.value.step, nowMs)
      const execution = Option.getOrUndefined(Table.first(state.executions, { index: "due" }))
      return yield* expire(state, execution ?? violated("a deadline has come, but no timer or execution is due"))
    },
  },
  gauges: Admin.gauges,
  // New executions wait for room, unless they are children.
  whenFull: {
    ...Record.map(Admin.handlers, () => letIn),
    Execute: (asked, full) => asked.parent === null ? ReplicatedService.unavailable : whileReserveIsAmple(asked, full),
    Take: whileReserveIsAmple,
    Claim: whileReserveIsAmple,
    Save: fromReserve,
    Record: fromReserve,
    Resolve: fromReserve,
    Complete: fromReserve,
    SetTimer: fromReserve,
    Finish: ending,
    End: ending,
    Resume: letIn,
    Join: letIn,
    Extend: letIn,
    Renew: letIn,
    Pause: letIn,
    Suspend: letIn,
    Release: letIn,
  },
})

export type WorkflowsClient = Effect.Success<typeof Workflows.client>
