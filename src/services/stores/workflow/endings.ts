/**
 * How executions end, and how their rows are deleted. That happens in portions, so that a long history stops no node.
 *
 * @module
 */
import { Iterable, Struct } from "effect"
import * as Table from "../../../model/Table.ts"
import { find, keyOf, without } from "../rows.ts"
import { type Ended, type Execution, signal, type State, withoutSetbacks } from "./Execution.ts"
import { andThen, announceEnd, enqueue, type Moved, store } from "./transitions.ts"

/** How long a result is kept if no runner says otherwise. */
export const usualKeptMs = 30 * 24 * 60 * 60 * 1000

/** The steps that one move deletes, and as many timers. One entry of the log may make hundreds of moves. */
const portion = 32

/** Deletes a portion of the steps and timers of an execution. Says whether that was all. */
const forget = ({ executions, steps, timers }: State, key: string): readonly [State, isDone: boolean] => {
  const own = { prefix: keyOf(key) }
  const someSteps = Array.from(Iterable.take(Table.range(steps, own), portion))
  const someTimers = Array.from(Iterable.take(Table.range(timers, own), portion))
  const next = { executions, steps: without(steps, someSteps), timers: without(timers, someTimers) }
  return [next, someSteps.length < portion && someTimers.length < portion]
}

/** When the next portion is due: at once, but at another time than the last one, as a due row must be. */
const soon = (lastMs: number | undefined, nowMs: number): number => (lastMs ?? nowMs) - 1

/** Deletes the steps of an execution that has succeeded: a portion now, and the rest soon. */
export const tidy = (state: State, execution: Execution, stage: Ended, nowMs: number): State => {
  const [next, isDone] = forget(state, execution.key)
  return store(next, {
    ...execution,
    stage: isDone ? Struct.omit(stage, ["tidyMs"]) : { ...stage, tidyMs: soon(stage.tidyMs, nowMs) },
  })
}

/** How an execution has ended. A failure has a `problem`. */
export interface Ending {
  readonly result: string
  readonly problem: string | null
  readonly keptMs: number
}

/** Ends an execution, and wakes its parents. Of a success only the result is kept. A failure can be shown and retried. */
export const end = (state: State, execution: Execution, { keptMs, problem, result }: Ending, nowMs: number): Moved => {
  const stage: Ended = { _tag: "Ended", result, sinceMs: nowMs, untilMs: nowMs + keptMs, hasFailed: problem !== null }
  const kept = { ...Struct.omit(execution, ["depth", "trace", "setbacks", "problem"]), parents: [], stage }
  const ended = problem === null
    ? tidy(state, { ...kept, payload: "" }, stage, nowMs)
    : store(state, { ...kept, problem })
  return announceEnd(ended, execution, nowMs)
}

/** Effect's JSON for the result of an execution that was interrupted. */
const interrupted = '{"_tag":"Complete","exit":{"_tag":"Failure","cause":[{"_tag":"Interrupt","fiberId":null}]}}'

/** Ends an execution as interrupted, without running its code. */
export const abort = (state: State, execution: Execution, problem: string, nowMs: number): Moved => {
  const { stage } = execution
  const ending = { result: interrupted, problem, keptMs: usualKeptMs }
  return andThen(
    end(state, { ...execution, interruption: "unsafe" }, ending, nowMs),
    (next) => [next, "ticket" in stage ? [signal.news(stage.ticket)] : []],
  )
}

/** Deletes the steps of an execution, a portion now and the rest soon. Then removes it, or starts it from the beginning. */
export const clear = (state: State, execution: Execution, restarts: boolean, nowMs: number): Moved => {
  const [next, isDone] = forget(state, execution.key)
  if (!isDone) {
    const untilMs = soon(execution.stage._tag === "Clearing" ? execution.stage.untilMs : undefined, nowMs)
    return [store(next, { ...execution, stage: { _tag: "Clearing", untilMs, restarts } }), []]
  }
  return restarts
    ? enqueue(next, execution, nowMs)
    : [{ ...next, executions: Table.remove(next.executions, execution.key) }, []]
}

/** Starts an execution that has failed from the beginning, because of an operator's retry at `retriedMs`. */
export const startOver = (state: State, execution: Execution, retriedMs: number, nowMs: number): Moved =>
  clear(state, { ...withoutSetbacks(execution), interruption: "none", retriedMs }, true, nowMs)

/** Starts a child over if it failed before its parent was retried. Otherwise the parent would get the old failure again. */
export const retryChild = (state: State, key: string, { retriedMs }: Execution, nowMs: number): Moved => {
  const child = find(state.executions, key)
  if (retriedMs === undefined || child?.stage._tag !== "Ended") return [state, []]
  const { hasFailed = false, sinceMs = 0 } = child.stage
  const isOld = hasFailed && sinceMs <= retriedMs && child.retriedMs !== retriedMs
  return isOld ? startOver(state, child, retriedMs, nowMs) : [state, []]
}
