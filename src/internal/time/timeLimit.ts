/**
 * Stops a function that runs for too long. The stop comes at any point, and no `catch` or `finally` block runs. So code under a
 * limit keeps to three rules:
 *
 * - It changes only what its caller discards after a stop, such as an evaluator.
 * - A cache that outlives it takes each entry in one assignment, once that is complete.
 * - It passes all else to `safely`: loggers, streams and timers cannot be left half way.
 *
 * @module
 */
import { Option, Predicate, Result } from "effect"
import { hasBuiltins } from "../builtin.ts"
import { memoizeLast } from "../memoize.ts"
import { markAsyncIds } from "../private/asyncIds.ts"
import { markGlobals } from "../private/effect.ts"
import { currentBlame, restoreBlame, withBlame } from "../strays/blame.ts"
import { guardExits, refuseExit } from "../strays/exits.ts"
import { unlessReadOnly } from "../unlessReadOnly.ts"
import { markUsage, processorMs } from "./usage.ts"
import { exempt } from "./stalls.ts"
import { watch } from "./watchdog.ts"

/** The stop comes this long after the limit. */
export const graceMs = 10

/** A task of `safely` has at least this long to end. A longer time would let more of them pile up. */
const marginOf = (limitMs: number): number => Math.min(Math.max(limitMs / 2, 50), 250)

/** Says whether the stop of a function is near, and whether its time has come. */
interface Limit {
  readonly isNear: () => boolean
  readonly isOver: () => boolean
}

/** The function that is running under a limit: whether its stop is near, and the tasks that wait for its end. */
let running: { readonly isNear: () => boolean; readonly tasks: Array<() => void> } | undefined

/** Whether the running code is about to be stopped, or has been. */
export const isStopNear = (): boolean => running?.isNear() === true

export const isUnderLimit = (): boolean => running !== undefined

/** Runs a task at once, unless a stop is near. Then it waits until the function has ended, and is dropped if that is stopped. */
export const safely = (task: () => void): void => {
  if (running === undefined || !running.isNear()) withBlame(undefined, task)
  else running.tasks.push(task)
}

/**
 * Tells `safely` of an attempt that a real or a simulated limit may stop. It returns nothing if it was stopped. The tasks that have
 * waited are part of its work, so it also counts as stopped if the time is over before they have all run.
 */
export const underLimit = <A>(
  { isNear, isOver }: Limit,
  attempt: () => Option.Option<A>,
): Option.Option<A> => {
  const outer = running
  const tasks: Array<() => void> = []
  let result: Option.Option<A>
  try {
    running = { isNear, tasks }
    result = attempt()
  } finally {
    running = outer
  }
  if (Option.isNone(result)) return result
  for (const task of tasks) {
    if (isOver()) return Option.none()
    safely(task)
  }
  return result
}

/** The console of a function under a limit. On Node, a stop within `console.log` would silence the process for good. */
const safeConsoleOf = memoizeLast((own: Console) =>
  new Proxy(own, {
    get: (_, name): unknown => {
      const member: unknown = Reflect.get(own, name)
      if (!Predicate.isFunction(member) || name === "Console") return member
      // A task that has waited cannot throw to its caller.
      return (...args: ReadonlyArray<unknown>) =>
        safely(() => Result.mapError(Result.try(() => Reflect.apply(member, own, args)), (error) => own.error(error)))
    },
  })
)

const setConsole = unlessReadOnly((console: Console) => globalThis.console = console)

const attempt = <A>(limitMs: number, run: () => A): Option.Option<A> => {
  const resetGlobals = markGlobals(globalThis)
  const resetAsyncIds = markAsyncIds()
  const blame = currentBlame()
  const stopMs = performance.now() + limitMs + graceMs
  const { console } = globalThis
  const allowExits = guardExits(refuseExit)
  let ended: Result.Result<A, unknown> | undefined
  try {
    setConsole(safeConsoleOf(console))
    ended = exempt(() => watch(run, limitMs + graceMs))
  } finally {
    setConsole(console)
    allowExits()
  }
  // After that time, native code may have turned the stop into an error, and the function may have caught it.
  if (ended !== undefined && performance.now() < stopMs) return Option.some(Result.getOrThrow(ended))
  resetGlobals()
  resetAsyncIds()
  restoreBlame(blame)
  return Option.none()
}

/** Returns the result of a function, or nothing if its time was up. Each call wakes a thread. In a web page there is no limit. */
export const within = <A>(limitMs: number, run: () => A): Option.Option<A> => {
  if (!hasBuiltins) return Option.some(run())
  markUsage(performance.now())
  return withinMore(limitMs, run)
}

/** Like `within`, but `heapGrowth` still counts from the start of the last function. */
export const withinMore = <A>(limitMs: number, run: () => A): Option.Option<A> => {
  const endMs = performance.now() + limitMs
  const isNear = () => performance.now() >= endMs - marginOf(limitMs)
  const isOver = () => performance.now() >= endMs + graceMs
  return underLimit({ isNear, isOver }, () => attempt(limitMs, run))
}

/** Real limits for code that has no `Timers` at hand. They may lie within another limit, and leave its `heapGrowth` alone. */
export const realWatchdog = { clock: (): number => performance.now(), processorMs, within: withinMore, isUnderLimit }
