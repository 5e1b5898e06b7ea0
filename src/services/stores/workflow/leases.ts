/**
 * How runners take executions, keep them and lose them. An execution may be the reason why its runner died. So each setback
 * delays it for longer. Executions that shared the runner get different delays, so the healthy ones get away from it.
 *
 * @module
 */
import { Effect, Iterable, Metric, Option } from "effect"
import * as Table from "../../../model/Table.ts"
import { abort } from "./endings.ts"
import { type Execution, type Leased, signal, type State } from "./Execution.ts"
import { RunLost, type Wanted } from "./procedures.ts"
import { andThen, type Moved, offer, store } from "./transitions.ts"

/** An execution that a runner has. */
export type Held = Execution & { readonly stage: Leased }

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

/** Whether an execution has used up its attempts. One that is interrupted has few, so that it ends soon. */
const isExhausted = ({ interruption, setbacks = 0 }: Execution): boolean =>
  setbacks >= (interruption === "none" ? 10 : 3)

/** The multiples of the golden ratio spread evenly over an interval, however few or many there are. */
const golden = (Math.sqrt(5) - 1) / 2

const longestSpreadMs = 30 * 60 * 1000

/**
 * The delay after a setback. Executions that are set back together spread over `firstMs`. After each further setback, they
 * wait longer and spread over four times as much.
 */
const delayMsOf = ({ executions }: State, { setbacks = 1, workflow }: Execution, firstMs: number): number => {
  const others = Table.count(executions, { index: "status", prefix: ["retrying", workflow] })
  const spreadMs = Math.max(Math.min(firstMs * 4 ** (setbacks - 1), longestSpreadMs), firstMs)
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
