/**
 * Runs a function, and has V8 stop it after a timeout. Only a script can have a timeout, which another thread keeps.
 *
 * A script may end just as that thread decides to stop it, or its process may lose the processor at that moment. Node then
 * waits for the thread, and cancels the stop. Deno 2.9.6 does not, so the stop hits whatever runs next, and ends the process.
 * No look at the clock within the script can prevent that, since any time may pass after it. So on Deno we look at the clock
 * after the script, and wait for a late stop in a place where we can catch it.
 *
 * One case is beyond our reach: a thread that loses the processor for a whole timeout, in the nanoseconds between its look for
 * the end of the script and its look at the clock.
 *
 * @module
 */
import { Predicate, Result } from "effect"
import { builtin } from "../builtin.ts"
import { once } from "../memoize.ts"
import { makeCatchStop } from "../private/denoStops.ts"

/**
 * A late stop may never come, so the wait for it ends after so many naps of a millisecond. The thread needs only a few more
 * instructions. Naps are counted and not timed, so a process that stands still does not use them up.
 */
const maxNaps = 50

/**
 * When V8 unrolls an inner loop, as that of `fill`, it may drop the outer loop's check for a stop. Node takes this flag at any
 * time, and Deno only at its start: see `nodeVariables`.
 */
const keepLoopsStoppable = "--no-turboshaft-loop-unrolling"

const nothing = () => {}

const tools = once(() => {
  builtin("node:v8").setFlagsFromString(keepLoopsStoppable)
  const { constants, createContext, Script } = builtin("node:vm")
  const script = new Script("holder.run()")
  // It is slow to change a global variable of another context.
  const holder = { run: nothing }
  const context = Object.assign(createContext(constants.DONT_CONTEXTIFY), { holder })
  const inScript = (run: () => void, timeout?: number): void => {
    holder.run = run
    try {
      script.runInContext(context, { timeout, displayErrors: false })
    } finally {
      holder.run = nothing
    }
  }
  return { inScript, catchStop: makeCatchStop(inScript), neverSet: new Int32Array(new SharedArrayBuffer(4)) }
})

const withTimeout = (run: () => void, timeoutMs: number): void => {
  try {
    tools().inScript(run, timeoutMs)
  } catch (error) {
    if (!Predicate.hasProperty(error, "code") || error.code !== "ERR_SCRIPT_EXECUTION_TIMEOUT") throw error
  }
}

/** Only the outermost function catches stops, since an inner one could take those of the outer one. */
let isWatching = false

/** Returns how a function has ended; `undefined` if it was stopped. */
export const watch = <A>(run: () => A, timeoutMs: number): Result.Result<A, unknown> | undefined => {
  const { catchStop, neverSet } = tools()
  const wholeMs = Math.min(Math.ceil(timeoutMs), 2 ** 31 - 1)
  let result: Result.Result<A, unknown> | undefined
  const start = () => withTimeout(() => void (result = Result.try(run)), wholeMs)
  if (catchStop === undefined || isWatching) {
    start()
    return result
  }
  isWatching = true
  catchStop(() => {
    // The thread begins to count after this, and gives up when the script ends.
    const earliestMs = performance.now() + wholeMs
    start()
    if (result === undefined || performance.now() < earliestMs) return
    for (let naps = 0; naps < maxNaps; naps++) Atomics.wait(neverSet, 0, 0, 1)
  })
  isWatching = false
  return result
}
