/**
 * Catches the errors that escape from a handler or a job. They would end the process, and then the next one that runs the same work.
 * An error without a blame takes its usual way.
 *
 * @module
 */
import { Cause, Effect, Result, type Scope } from "effect"
import { builtin, hasBuiltins } from "../builtin.ts"
import { type Callback, wrapTimers } from "../private/denoCallbacks.ts"
import { trimmed } from "../trimmed.ts"
import { type Blame, blameFor, currentBlame, trackBlames } from "./blame.ts"
import { sharedHooks } from "./sharedHooks.ts"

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

export const reportRejection = (blame: Blame, reason: unknown): void => blame(printable(reason, rejected))

/** The listener that keeps one exception from ending the process. */
export const goOn = (): void => {}

/** A listener for uncaught exceptions would keep all of them from ending the process. So there is one only for a blamed error. */
const monitor = (error: unknown, origin: string): void => {
  const isRejection = origin === "unhandledRejection"
  const blame = blameFor(error, isRejection)
  if (blame === undefined) return
  const process = builtin("node:process")
  if (process.listenerCount("uncaughtException") === 0) process.once("uncaughtException", goOn)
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
    reportRejection(blame, event.reason)
  }
  addEventListener("unhandledrejection", listener)
  return () => removeEventListener("unhandledrejection", listener)
}

/** Deno leaves the context of a timer before it reports what that has thrown. */
export const guarded = (callback: Callback): Callback => {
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

/** Catches such errors until the scope closes. */
export const catchStrays: Effect.Effect<void, never, Scope.Scope> = sharedHooks(() => {
  if (!hasBuiltins) return []
  trackBlames()
  const process = builtin("node:process").on("uncaughtExceptionMonitor", monitor)
  const ofDeno = "Deno" in globalThis ? [...wrapTimers(guarded), hearRejections()] : []
  return [() => process.off("uncaughtExceptionMonitor", monitor), ...ofDeno]
})

/** Logs an error without a known cause. `suspect` says what may have caused it. */
export const logStray = (error: unknown, suspect: string): Effect.Effect<void> =>
  Effect.logError(
    `nobody awaits or catches this error; it may belong to ${suspect}, so the process goes on`,
    Cause.die(trimmed(error)),
  )
