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
import { builtin, hasBuiltins } from "../builtin.ts"
import { memoizeLast, once } from "../memoize.ts"
import { markGlobals } from "../private/effect.ts"

/** The stop comes this long after the limit. */
export const graceMs = 10

/** How long to wait for a stop. It may have come already, if native code has turned it into an error, and a leader must not stall. */
const maxWaitMs = 50

/**
 * Only a script can have a timeout. This one calls whatever function its context holds.
 *
 * If a script ends just as its timeout does, Deno 2.9.6 stops the code after it, and so ends the process. So a function that ends
 * after its limit waits for the stop, and one that ends in time has `graceMs` to get out.
 */
const caller = once(() => {
  const { createContext, Script } = builtin("node:vm")
  const [script, holder] = [new Script("holder.run()"), { run: () => {} }]
  const [context, neverSet] = [createContext({ holder }), new Int32Array(new SharedArrayBuffer(4))]
  return (run: () => void, limitMs: number): void => {
    const untilMs = performance.now() + limitMs
    holder.run = () => {
      try {
        run()
      } finally {
        if (performance.now() > untilMs) Atomics.wait(neverSet, 0, 0, maxWaitMs)
      }
    }
    script.runInContext(context, { timeout: Math.min(Math.ceil(limitMs + graceMs), 2 ** 31 - 1), displayErrors: false })
  }
})

/** A task of `safely` has at least this long to end. A longer time would let more of them pile up. */
const marginOf = (limitMs: number): number => Math.min(Math.max(limitMs / 2, 50), 250)

/** The function that is running under a limit: whether its stop is near, and the tasks that wait for its end. */
let running: { readonly isNear: () => boolean; readonly tasks: Array<() => void> } | undefined

/** Runs a task at once, unless a stop is near. Then it waits until the function has ended, and is dropped if that is stopped. */
export const safely = (task: () => void): void => {
  if (running === undefined || !running.isNear()) task()
  else running.tasks.push(task)
}

/** Tells `safely` of an attempt that a real or a simulated limit may stop. It returns nothing if it was stopped. */
export const underLimit = <A>(isNear: () => boolean, attempt: () => Option.Option<A>): Option.Option<A> => {
  const outer = running
  const tasks: Array<() => void> = []
  let result: Option.Option<A>
  try {
    running = { isNear, tasks }
    result = attempt()
  } finally {
    running = outer
  }
  if (Option.isSome(result)) tasks.forEach(safely)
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

const attempt = <A>(limitMs: number, run: () => A): Option.Option<A> => {
  const resetGlobals = markGlobals(globalThis)
  const untilMs = performance.now() + limitMs
  const { console } = globalThis
  let result = Option.none<A>()
  const keep = (value: A) => {
    // After that, native code may have turned the stop into an error that the function has caught.
    if (performance.now() < untilMs + graceMs) result = Option.some(value)
  }
  try {
    Reflect.set(globalThis, "console", safeConsoleOf(console))
    caller()(() => keep(run()), limitMs)
  } catch (error) {
    if (!Predicate.hasProperty(error, "code") || error.code !== "ERR_SCRIPT_EXECUTION_TIMEOUT") throw error
  } finally {
    Reflect.set(globalThis, "console", console)
  }
  if (Option.isNone(result)) resetGlobals()
  return result
}

/** Returns the result of a function, or nothing if its time was up. Each call starts a thread. In a web page there is no limit. */
export const within = <A>(limitMs: number, run: () => A): Option.Option<A> => {
  if (!hasBuiltins) return Option.some(run())
  const nearMs = performance.now() + limitMs - marginOf(limitMs)
  return underLimit(() => performance.now() >= nearMs, () => attempt(limitMs, run))
}
