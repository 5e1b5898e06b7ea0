/**
 * Catches the errors that escape from a handler or a job: a promise that it forgets to await, or a throw in one of its callbacks.
 * They would end the process, and then the next one that runs the same work. The host's asynchronous context says who has caused
 * one. All other errors take their usual way.
 *
 * A promise has the context in which it fails, which may be that of a connection pool. So a rejection may have no known cause.
 *
 * @module
 */
import type { AsyncLocalStorage } from "node:async_hooks"
import { Cause, Effect, Result, type Scope } from "effect"
import { builtin, hasBuiltins } from "./builtin.ts"
import { type Callback, wrapEmitters, wrapTimers } from "./private/denoCallbacks.ts"

/** Takes an error that has escaped. */
export type Blame = (error: unknown) => void

let storage: AsyncLocalStorage<Blame | undefined> | undefined

/** Who gets the errors that escape from the running code. */
export const currentBlame = (): Blame | undefined => storage?.getStore()

/** Runs a function whose escaping errors go to `blame`, or to nobody. */
export const withBlame = <A>(blame: Blame | undefined, run: () => A): A =>
  storage === undefined ? run() : storage.run(blame, run)

/** Goes back to an earlier blame after a time limit has stopped `withBlame` half way. */
export const restoreBlame = (blame: Blame | undefined): void => storage?.enterWith(blame)

/** Finds the blame for an error that has come without one. */
export type Fallback = (error: unknown, isRejection: boolean) => Blame | undefined

const fallbacks = new Set<Fallback>()

/** Returns a function that removes it again. A later fallback goes first. */
export const addFallback = (fallback: Fallback): () => void => {
  fallbacks.add(fallback)
  return () => void fallbacks.delete(fallback)
}

/** The latest error that a run's emitter has thrown. */
let ofEvent: { readonly error: unknown; readonly blame: Blame } | undefined

const blameOfEvent = (error: unknown): Blame | undefined => ofEvent?.error === error ? ofEvent?.blame : undefined

const blameFor = (error: unknown, isRejection: boolean): Blame | undefined =>
  currentBlame() ?? blameOfEvent(error) ?? Array.from(fallbacks, (find) => find(error, isRejection)).findLast(Boolean)

/** Unlike `instanceof`, this runs no code of the value. */
export const isError = (value: unknown): value is Error => builtin("node:util").types.isNativeError(value)

/** Any value can escape, and a throw while it is printed would end the process after all. */
const printable = (value: unknown, how: string): Error => {
  const { inspect } = builtin("node:util")
  const made = Result.try(() => {
    const text = inspect(value)
    return isError(value) && typeof value.message === "string" ? value : new Error(`${how} ${text}`)
  })
  return Result.getOrElse(made, () => new Error(`${how} a value that cannot be printed`))
}

const [thrown, rejected] = ["a callback has thrown", "a promise has failed with"]

/** A listener for uncaught exceptions would keep all of them from ending the process. So there is one only for a blamed error. */
const monitor = (error: unknown, origin: string): void => {
  const isRejection = origin === "unhandledRejection"
  const blame = blameFor(error, isRejection)
  if (blame === undefined) return
  builtin("node:process").once("uncaughtException", () => {})
  blame(printable(error, isRejection ? rejected : thrown))
}

/** If a promise fails with something that is not an error, Deno converts it to a string before it tells the monitor. That may throw. */
const hearRejections = (): () => void => {
  const listener = (event: Event): void => {
    const isHandled = event.defaultPrevented || builtin("node:process").listenerCount("unhandledRejection") > 0
    if (isHandled || !("reason" in event) || isError(event.reason)) return
    const blame = blameFor(event.reason, true)
    if (blame === undefined) return
    event.preventDefault()
    blame(printable(event.reason, rejected))
  }
  addEventListener("unhandledrejection", listener)
  return () => removeEventListener("unhandledrejection", listener)
}

/** Deno leaves the context of a timer before it reports what that has thrown. */
const guarded = (callback: Callback): Callback => {
  const blame = currentBlame()
  if (blame === undefined) return callback
  return function (...given) {
    try {
      return Reflect.apply(callback, this, given)
    } catch (error) {
      blame(printable(error, thrown))
    }
  }
}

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

type Undo = ReadonlyArray<() => void>

/** Changes the process for as long as any scope needs that. */
export const sharedHooks = (install: () => Undo): Effect.Effect<void, never, Scope.Scope> => {
  let scopes = 0
  let undo: Undo = []
  const enter = Effect.sync(() => {
    if (scopes++ === 0) undo = install()
  })
  const leave = Effect.sync(() => {
    if (--scopes === 0) undo.forEach((step) => step())
  })
  return Effect.acquireRelease(enter, () => leave)
}

/** Catches such errors until the scope closes. */
export const catchStrays: Effect.Effect<void, never, Scope.Scope> = sharedHooks(() => {
  if (!hasBuiltins) return []
  storage ??= new (builtin("node:async_hooks").AsyncLocalStorage)()
  const process = builtin("node:process").on("uncaughtExceptionMonitor", monitor)
  const ofDeno = "Deno" in globalThis ? [...wrapTimers(guarded), hearRejections()] : []
  return [() => process.off("uncaughtExceptionMonitor", monitor), ...ofDeno]
})

/** Finds the blame for more kinds of callback on Deno. It replaces functions that other code can see, so not every node has it. */
export const traceCallbacks: Effect.Effect<void, never, Scope.Scope> = sharedHooks(() =>
  "Deno" in globalThis ? [wrapEmitters(traced), guardSignals(), () => ofEvent = undefined] : []
)

/** Logs an error without a known cause. `suspect` says what may have caused it. */
export const logStray = (error: unknown, suspect: string): Effect.Effect<void> =>
  Effect.logError(
    `nobody awaits or catches this error; it may belong to ${suspect}, so the process goes on`,
    Cause.die(error),
  )

/** While strays are caught, and until the scope closes, no rejection ends the process. Use it only in a process of Synod's own. */
export const logRejections: Effect.Effect<void, never, Scope.Scope> = Effect.gen(function* () {
  const run = Effect.runForkWith(yield* Effect.context<never>())
  const log: Blame = (error) => run(logStray(error, "a handler or to middleware"))
  const add = Effect.sync(() => addFallback((_, isRejection) => isRejection ? log : undefined))
  yield* Effect.acquireRelease(add, (remove) => Effect.sync(remove))
})
