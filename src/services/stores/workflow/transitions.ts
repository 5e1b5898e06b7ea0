/**
 * How executions start and wake. Each event wakes its execution in the same change of state, so no crash can come between them.
 *
 * @module
 */
import { Array as Arr, Option } from "effect"
import * as Table from "../../../model/Table.ts"
import { find, keyOf } from "../rows.ts"
import {
  type Execution,
  type Interruption,
  keyOfStep,
  rankOf,
  type Running,
  signal,
  type State,
  type Step,
} from "./Execution.ts"

/** The next state, and the signals to send. */
export type Moved = readonly [state: State, signals: ReadonlyArray<string>]

/** The outcome of a handler that has moved the state. */
export const answering = <const A>([state, signals]: Moved, answer: A) => [state, answer, signals] as const

/** Makes one move after another. */
export const andThen = ([state, signals]: Moved, move: (state: State) => Moved): Moved => {
  const [next, more] = move(state)
  return [next, [...signals, ...more]]
}

export const store = (state: State, execution: Execution): State => ({
  ...state,
  executions: Table.set(state.executions, execution),
})

/** Whether executions of a workflow wait for a runner, with this rank or a better one. */
export const hasReady = ({ executions }: State, workflow: string, rank = 0): boolean =>
  Option.isSome(Table.first(executions, { index: "ready", prefix: [workflow], lte: [workflow, rank] }))

/** Stores an execution that waits for a runner. */
export const offer = (state: State, execution: Execution): Moved => [
  store(state, execution),
  hasReady(state, execution.workflow, rankOf(execution)) ? [] : [signal.ready(execution.workflow)],
]

/** Puts an execution in line for a runner. */
export const enqueue = (state: State, execution: Omit<Execution, "stage">, sinceMs: number): Moved =>
  offer(state, { ...execution, stage: { _tag: "Ready", sinceMs } })

/** Starts an execution, unless it is known. Either way, its end will wake the parent. */
export const start = (
  state: State,
  asked: Pick<Execution, "workflow" | "id" | "payload" | "trace" | "depth">,
  parent: string | null,
  nowMs: number,
): Moved => {
  const [key, parents] = [keyOf(asked.workflow, asked.id), Arr.fromNullishOr(parent)]
  const [known, fresh] = [find(state.executions, key), { ...asked, key, parents, interruption: "none" } as const]
  if (known === undefined) return enqueue(state, fresh, nowMs)
  const { stage } = known
  if (stage._tag === "Clearing" && !stage.restarts) {
    return [store(state, { ...fresh, stage: { ...stage, restarts: true } }), []]
  }
  if (parent === null || stage._tag === "Ended") return [state, []]
  const depth = Math.max(known.depth ?? 0, asked.depth ?? 0)
  const joined = { ...known, parents: Arr.union(known.parents, parents), ...depth > 0 && { depth } }
  return depth === (known.depth ?? 0) ? [store(state, joined), []] : offer(state, joined)
}

/** Makes an execution run once more, or tells its runner. `news` names the deferreds that are the reason. */
export const wake = (
  state: State,
  key: string,
  { by, news = [] }: { readonly by: "event" | "order"; readonly news?: ReadonlyArray<string> },
  nowMs: number,
): Moved => {
  const execution = find(state.executions, key)
  if (execution === undefined) return [state, []]
  const { stage } = execution
  switch (stage._tag) {
    case "Suspended":
      return by === "order" || !stage.hasFailed ? enqueue(state, execution, nowMs) : [state, []]
    case "Delayed":
      return by === "order" ? enqueue(state, execution, nowMs) : [state, []]
    case "Leased": {
      const told = { ...stage, events: stage.events + 1 }
      const moved: Moved = by === "order" && stage.phase === "lapsed"
        ? offer(state, { ...execution, stage: { ...told, phase: "offered" } })
        : [store(state, { ...execution, stage: told }), []]
      return andThen(moved, (next) => [next, [signal.news(stage.ticket)]])
    }
    case "Running": {
      const told: Running = {
        ...stage,
        wakeUp: stage.wakeUp === "order" ? "order" : by,
        news: [...stage.news, ...news],
      }
      return [store(state, { ...execution, stage: told }), [signal.news(stage.ticket)]]
    }
    default:
      return [state, []]
  }
}

/** Wakes an execution by an order, which may be to stop. */
export const resume = (state: State, execution: Execution, interruption: Interruption, nowMs: number): Moved => {
  const isStronger = execution.interruption === "none" || interruption === "unsafe"
  // An interruption that comes too late must not make a failure look like a cancellation.
  const isTooLate = execution.stage._tag === "Ended" && execution.stage.hasFailed !== undefined
  const marked = isStronger && !isTooLate ? store(state, { ...execution, interruption }) : state
  return wake(marked, execution.key, { by: "order" }, nowMs)
}

/** Completes a deferred, and wakes its execution. The execution need not have started yet. */
export const complete = (state: State, step: Step, nowMs: number): Moved => {
  const stage = find(state.executions, step.execution)?.stage._tag
  if (find(state.steps, keyOfStep(step)) !== undefined || stage === "Ended" || stage === "Clearing") return [state, []]
  const steps = Table.set(state.steps, step)
  return wake({ ...state, steps }, step.execution, { by: "event", news: [step.name] }, nowMs)
}

/** Takes the step of a timer that is due. */
export const fire = (state: State, step: Step, nowMs: number): Moved =>
  complete({ ...state, timers: Table.remove(state.timers, keyOfStep(step)) }, step, nowMs)

/** Tells the callers and the parents of an execution that it has ended. */
export const announceEnd = (state: State, { key, parents }: Execution, nowMs: number): Moved =>
  parents.reduce(
    (moved: Moved, parent) => andThen(moved, (next) => wake(next, parent, { by: "event" }, nowMs)),
    [state, [signal.result(key), signal.end(key)]],
  )
