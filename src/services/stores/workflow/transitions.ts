/**
 * The life of an execution: how it starts, wakes, changes runners and ends. Each event wakes its execution in the same
 * change of state, so no crash can come between them.
 *
 * @module
 */
import { Array as Arr, Effect, Iterable, Metric, Option, Struct } from "effect"
import * as Table from "../../../model/Table.ts"
import * as Limits from "../../limits.ts"
import { find, keyOf, without } from "../rows.ts"
import {
  type Ended,
  type Execution,
  type Interruption,
  keyOfStep,
  type Leased,
  rankOf,
  type Running,
  signal,
  type State,
  statusOf,
  type Step,
  withoutSetbacks,
} from "./Execution.ts"
import { type Assignment, type News, type Page, type Result, RunLost, type Wanted } from "./procedures.ts"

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

// ---------------------------------------------------------------------------------------------------------------------
// How executions start and wake.

/** Whether executions of a workflow wait for a runner, with this rank or a better one. */
export const hasReady = ({ executions }: State, workflow: string, rank = 0): boolean =>
  Option.isSome(Table.first(executions, { index: "ready", prefix: [workflow], lte: [workflow, rank] }))

/** Stores an execution that waits for a runner. */
const offer = (state: State, execution: Execution): Moved => [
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
const wake = (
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

// ---------------------------------------------------------------------------------------------------------------------
// How executions end, and how their rows are deleted. That happens in portions, so that a long history stops no node.

/** Deletes a portion of the steps and timers of an execution. Says whether that was all. */
const forget = ({ executions, steps, timers }: State, key: string): readonly [State, isDone: boolean] => {
  const own = { prefix: keyOf(key) }
  const someSteps = Array.from(Iterable.take(Table.range(steps, own), Limits.maxDeletedSteps))
  const someTimers = Array.from(Iterable.take(Table.range(timers, own), Limits.maxDeletedSteps))
  const next = { executions, steps: without(steps, someSteps), timers: without(timers, someTimers) }
  return [next, someSteps.length < Limits.maxDeletedSteps && someTimers.length < Limits.maxDeletedSteps]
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
interface Ending {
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
  const ending = { result: interrupted, problem, keptMs: Limits.defaultRetentionMs }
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

// ---------------------------------------------------------------------------------------------------------------------
// How runners take executions, keep them and lose them. An execution may be the reason why its runner died. So each setback
// delays it for longer. Executions that shared the runner get different delays, so the healthy ones get away from it.

/** An execution that a runner has. */
type Held = Execution & { readonly stage: Leased }

const isHeld = (execution: Execution): execution is Held => execution.stage._tag === "Leased"

export const heldBy = ({ executions }: State, ticket: string): Held | undefined =>
  Option.getOrUndefined(Option.filter(Table.getBy(executions, "ticket", ticket), isHeld))

/** Refuses the write of a runner that has lost its execution. */
export const fence = (state: State, ticket: string): Effect.Effect<Held, RunLost> => {
  const execution = heldBy(state, ticket)
  return execution === undefined ? Effect.fail(new RunLost()) : Effect.succeed(execution)
}

/** The execution with a renewed lease. */
export const extended = (held: Held, nowMs: number): Held => ({
  ...held,
  stage: { ...held.stage, phase: "held", untilMs: nowMs + held.stage.leaseMs },
})

const counter = (name: string, description: string) => {
  const total = Metric.counter(name, { description, incremental: true })
  return ({ workflow }: Execution): Effect.Effect<void> => Metric.update(Metric.withAttributes(total, { workflow }), 1)
}

export const countFailure = counter("synod_workflow_failures_total", "Executions that have failed or become stuck")
const countLoss = counter("synod_workflow_lost_leases_total", "Executions that were taken from a silent runner")

const nameOf = ({ id, workflow }: Execution): string => `execution ${JSON.stringify(id)} of ${JSON.stringify(workflow)}`

const silence = ({ leaseMs }: Leased): string => `its runner was silent for longer than its lease of ${leaseMs} ms`

/** Logs and counts that a runner no longer has an execution. */
export const noteLoss = (execution: Execution): Effect.Effect<void> =>
  Effect.andThen(
    Effect.logWarning(
      `${nameOf(execution)} lost its lease: its runner was silent, and unfinished activities may run again`,
    ),
    countLoss(execution),
  )

const setBack = (execution: Execution, problem: string): Execution => ({
  ...execution,
  setbacks: (execution.setbacks ?? 0) + 1,
  problem,
})

/** Whether an execution has used up its attempts. */
const isExhausted = ({ interruption, setbacks = 0 }: Execution): boolean =>
  setbacks >= (interruption === "none" ? Limits.maxSetbacks : Limits.maxSetbacksWhenInterrupted)

/** The multiples of the golden ratio spread evenly over an interval, however few or many there are. */
const golden = (Math.sqrt(5) - 1) / 2

const maxSpreadMs = 30 * 60 * 1000

/**
 * The delay after a setback. Executions that are set back together spread over `firstMs`. After each further setback, they
 * wait longer and spread over four times as much.
 */
const delayMsOf = ({ executions }: State, { setbacks = 1, workflow }: Execution, firstMs: number): number => {
  const others = Table.count(executions, { index: "status", prefix: ["retrying", workflow] })
  const spreadMs = Math.max(Math.min(firstMs * 4 ** (setbacks - 1), maxSpreadMs), firstMs)
  return 1 + Math.floor(spreadMs - firstMs + spreadMs * (others * golden % 1))
}

/** Effect's JSON for the result of an execution that is suspended after a failure. */
const stuck = '{"_tag":"Suspended","failed":true}'

const setAside = Effect.fnUntraced(
  function* (state: State, execution: Execution, nowMs: number): Effect.fn.Return<Moved> {
    const problem = `${execution.setbacks} attempts in a row made no progress; the last one: ${execution.problem}`
    if (execution.interruption !== "none") {
      yield* Effect.logError(`${nameOf(execution)} is cancelled without its compensations: ${problem}`)
      return abort(state, execution, problem, nowMs)
    }
    yield* Effect.logError(
      `${nameOf(execution)} is stuck, until you retry or cancel it with synod workflows: ${problem}`,
    )
    yield* countFailure(execution)
    const stage = { _tag: "Suspended", result: stuck, hasFailed: true, sinceMs: nowMs } as const
    return [store(state, { ...execution, problem, stage }), [signal.result(execution.key)]]
  },
)

/** Delays an execution that its runner cannot run. */
export const postpone = Effect.fnUntraced(
  function* (state: State, held: Held, problem: string, nowMs: number): Effect.fn.Return<Moved> {
    const execution = setBack(held, problem)
    if (isExhausted(execution)) return yield* setAside(state, execution, nowMs)
    const untilMs = nowMs + delayMsOf(state, execution, 1000)
    return [store(state, { ...execution, stage: { _tag: "Delayed", sinceMs: nowMs, untilMs } }), []]
  },
)

/** Moves a lease on that was not renewed in time. It counts as a setback only once the runner has lost it. */
export const lapse = Effect.fnUntraced(
  function* (state: State, execution: Execution, stage: Leased, nowMs: number): Effect.fn.Return<Moved> {
    if (stage.phase === "lapsed") return offer(state, { ...execution, stage: { ...stage, phase: "offered" } })
    const lost = setBack(execution, silence(stage))
    if (isExhausted(lost)) {
      yield* noteLoss(execution)
      return andThen(yield* setAside(state, lost, nowMs), (next) => [next, [signal.news(stage.ticket)]])
    }
    const untilMs = nowMs + delayMsOf(state, lost, stage.leaseMs / 4)
    return [store(state, { ...execution, stage: { ...stage, phase: "lapsed", sinceMs: nowMs, untilMs } }), []]
  },
)

/** The first executions in line that a runner has room for. */
const firstInLine = ({ executions }: State, { most, mostRoots, workflow }: Wanted): ReadonlyArray<Execution> => {
  const line = Iterable.take(Table.range(executions, { index: "ready", prefix: [workflow] }), most)
  return Array.from(Iterable.takeWhile(line, ({ depth }, index) => depth !== undefined || index < mostRoots))
}

/**
 * Leases executions to a runner, as many as `fit` lets through. The same request gets the same ones again. A runner that
 * comes upon a lapsed lease of its own keeps it, and is told so.
 */
export const take = Effect.fnUntraced(function* (
  state: State,
  wanted: Wanted,
  fit: (executions: ReadonlyArray<Execution>) => ReadonlyArray<Execution>,
  nowMs: number,
): Effect.fn.Return<readonly [State, taken: ReadonlyArray<Held>, kept: ReadonlyArray<Held>]> {
  const { leaseMs, number, runner } = wanted
  const prefix = `${runner} ${number} `
  const earlier = Array.from(Table.range(state.executions, { index: "ticket", prefix })).filter(isHeld)
  if (earlier.length > 0) return [earlier.map((held) => extended(held, nowMs)).reduce(store, state), earlier, []]
  const [taken, kept]: readonly [Array<Held>, Array<Held>] = [[], []]
  for (const execution of fit(firstInLine(state, wanted))) {
    if (isHeld(execution) && execution.stage.ticket.startsWith(`${runner} `)) {
      kept.push(extended(execution, nowMs))
      continue
    }
    if (isHeld(execution)) yield* noteLoss(execution)
    const [ticket, untilMs] = [`${prefix}${taken.length}`, nowMs + leaseMs]
    taken.push({
      ...isHeld(execution) ? setBack(execution, silence(execution.stage)) : execution,
      stage: { _tag: "Leased", ticket, sinceMs: nowMs, untilMs, leaseMs, phase: "held", events: 0 },
    })
  }
  return [[...taken, ...kept].reduce(store, state), taken, kept]
})

// ---------------------------------------------------------------------------------------------------------------------
// What callers and runners are told about an execution. No answer grows with the number of its steps.

export const resultOf = ({ executions }: State, key: string): Result => {
  const execution = find(executions, key)
  if (execution === undefined || statusOf(execution) === undefined) return "unknown"
  const { stage } = execution
  return "result" in stage ? { json: stage.result, isFinal: stage._tag === "Ended" } : "pending"
}

export const newsOf = ({ interruption, stage: { events } }: Held): News => ({ interruption, events })

/** The size of a page. Its length is in UTF-16 units. */
interface Size {
  readonly rows: number
  readonly length: number
}

/** Any one step fits into a page of this size. */
const whole: Size = { rows: Limits.maxRowsPerCall, length: 8 * 2 ** 20 }

/** The page that comes with an assignment. Most executions have no more. */
const short: Size = { rows: 64, length: 2 ** 16 }

/** The steps of an execution that follow a name, in the order of their keys. */
export const pageOf = ({ steps }: State, execution: string, after?: string, size: Size = whole): Page => {
  const gt = after === undefined ? undefined : keyOfStep({ execution, name: after })
  const page: Array<Page["steps"][number]> = []
  let length = 0
  for (const { json, name } of Table.range(steps, { prefix: keyOf(execution), gt })) {
    length += name.length + json.length
    if (page.length === size.rows || length > size.length) return { steps: page, hasMore: true }
    page.push({ name, json })
  }
  return { steps: page, hasMore: false }
}

export const assignmentOf = (state: State, held: Held): Assignment => {
  const { id, key, payload, stage: { ticket }, trace = null } = held
  return { ticket, key, id, payload, trace, news: newsOf(held), first: pageOf(state, key, undefined, short) }
}

/** The most that the assignment of an execution takes up in an answer. */
export const assignedLength = ({ payload }: Execution): number => payload.length + short.length
