/**
 * Finds the blame for the callbacks that Deno runs in no context.
 *
 * @module
 */
import type { Effect, Scope } from "effect"
import { builtin } from "../builtin.ts"
import { type Callback, wrapEmitters } from "../private/denoCallbacks.ts"
import { addFallback, type Blame, currentBlame } from "./blame.ts"
import { guarded } from "./catching.ts"
import { sharedHooks } from "./sharedHooks.ts"

/** The latest error that a run's emitter has thrown. */
let ofEvent: { readonly error: unknown; readonly blame: Blame } | undefined

export const blameOfEvent = (error: unknown): Blame | undefined => ofEvent?.error === error ? ofEvent?.blame : undefined

/** The events of sockets and pipes may come in no context, so they count for the run that has made their emitter. */
const traced = (emit: Callback): Callback => {
  const blame = currentBlame()
  if (blame === undefined) return emit
  return function (...given) {
    try {
      return Reflect.apply(emit, this, given)
    } catch (error) {
      ofEvent = { error, blame }
      throw error
    }
  }
}

/** Deno calls the listeners of `AbortSignal.timeout` in no context, so a run's signal gets a plain timer. Returns a function that undoes this. */
const guardSignals = (): () => void => {
  const original = AbortSignal.timeout
  const timeout = AbortSignal.timeout = (ms) => {
    if (currentBlame() === undefined || !(ms >= 0 && ms < 2 ** 31)) return original.call(AbortSignal, ms)
    const controller = new AbortController()
    const abort = () => controller.abort(new DOMException("The operation was aborted due to timeout", "TimeoutError"))
    builtin("node:timers").setTimeout(abort, ms).unref()
    return controller.signal
  }
  return () => {
    if (AbortSignal.timeout === timeout) AbortSignal.timeout = original
  }
}

/**
 * If a stop comes while Deno reports what a microtask has thrown, the next such error ends the process. So Deno sees none of a run.
 * Returns a function that undoes this.
 */
const guardMicrotasks = (): () => void => {
  const original = globalThis.queueMicrotask
  const queue = globalThis.queueMicrotask = (task) => original(typeof task === "function" ? guarded(task) : task)
  return () => {
    if (globalThis.queueMicrotask === queue) globalThis.queueMicrotask = original
  }
}

/** It replaces functions that other code can see, so not every node has it. */
export const traceCallbacks: Effect.Effect<void, never, Scope.Scope> = sharedHooks(() =>
  "Deno" in globalThis
    ? [wrapEmitters(traced), guardSignals(), guardMicrotasks(), addFallback(blameOfEvent), () => ofEvent = undefined]
    : []
)
