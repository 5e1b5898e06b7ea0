/**
 * How executions move on. Each event wakes its execution in the same change of state, so no crash can come between them.
 *
 * @module
 */
import { Option } from "effect"
import * as Table from "../../../model/Table.ts"
import { find, keyOf, without } from "../rows.ts"
import { type Execution, keyOfStep, type Running, signal, type State, type Step } from "./Execution.ts"

/** The next state, and the signals to send. */
export type Moved = readonly [state: State, signals: ReadonlyArray<string>]

/** An execution that a runner has. */
export type Held = Execution & { readonly stage: Running }

export const store = (state: State, execution: Execution): State => ({
  ...state,
  executions: Table.set(state.executions, execution),
})

/** Whether executions of a workflow wait for a runner. */
export const hasReady = ({ executions }: State, workflow: string): boolean =>
  Option.isSome(Table.first(executions, { index: "ready", prefix: [workflow] }))

/** Puts an execution in line for a runner. */
export const enqueue = (state: State, execution: Omit<Execution, "stage">, sinceMs: number): Moved => [
  store(state, { ...execution, stage: { _tag: "Ready", sinceMs } }),
  hasReady(state, execution.workflow) ? [] : [signal.ready(execution.workflow)],
]

/** Makes an execution run once more: now, or after its present run. `news` names the deferreds that are the reason. */
export const wake = (
  state: State,
  key: string,
  { by, news = [] }: { readonly by: "event" | "order"; readonly news?: ReadonlyArray<string> },
  nowMs: number,
): Moved => {
  const execution = find(state.executions, key)
  if (execution === undefined) return [state, []]
  const { stage } = execution
  if (stage._tag === "Suspended" && (by === "order" || !stage.hasFailed)) return enqueue(state, execution, nowMs)
  if (stage._tag !== "Running") return [state, []]
  const woken: Running = { ...stage, wakeUp: stage.wakeUp === "order" ? "order" : by, news: [...stage.news, ...news] }
  return [store(state, { ...execution, stage: woken }), [signal.news(stage.ticket)]]
}

/** Completes a deferred, and wakes its execution. The execution need not have started yet. */
export const complete = (state: State, step: Step, nowMs: number): Moved =>
  find(state.steps, keyOfStep(step)) !== undefined || find(state.executions, step.execution)?.stage._tag === "Ended"
    ? [state, []]
    : wake({ ...state, steps: Table.set(state.steps, step) }, step.execution, { by: "event", news: [step.name] }, nowMs)

/** Suspends an execution, unless something has woken it meanwhile. */
export const suspend = (
  state: State,
  execution: Held,
  { hasFailed, result }: { readonly result: string; readonly hasFailed: boolean },
  nowMs: number,
): Moved => {
  const { key, stage: { wakeUp } } = execution
  if (wakeUp === "order" || (wakeUp === "event" && !hasFailed)) return enqueue(state, execution, nowMs)
  return [store(state, { ...execution, stage: { _tag: "Suspended", result, hasFailed } }), [signal.result(key)]]
}

/** Ends an execution, and wakes its parents. Only its result is kept. */
export const end = (
  { executions, steps, timers }: State,
  execution: Held,
  { keptMs, result }: { readonly result: string; readonly keptMs: number },
  nowMs: number,
): Moved => {
  const stage = { _tag: "Ended", result, untilMs: nowMs + keptMs } as const
  const ended: State = {
    executions: Table.set(executions, { ...execution, payload: "", parents: [], stage }),
    steps: without(steps, Table.range(steps, { prefix: keyOf(execution.key) })),
    timers: without(timers, Table.range(timers, { prefix: keyOf(execution.key) })),
  }
  return execution.parents.reduce(([state, signals]: Moved, parent): Moved => {
    const [next, more] = wake(state, parent, { by: "event" }, nowMs)
    return [next, [...signals, ...more]]
  }, [ended, [signal.result(execution.key), signal.end(execution.key)]])
}

/** Takes the step of a timer that is due. */
export const fire = (state: State, step: Step, nowMs: number): Moved =>
  complete({ ...state, timers: Table.remove(state.timers, keyOfStep(step)) }, step, nowMs)

/** Ends the lease of an execution, or drops its result. */
export const expire = (state: State, execution: Execution): Moved =>
  // The work of a lost runner has waited already, so it goes to the front of the line.
  execution.stage._tag === "Running"
    ? enqueue(state, execution, 0)
    : [{ ...state, executions: Table.remove(state.executions, execution.key) }, []]
