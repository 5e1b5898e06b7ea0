/**
 * Keeps the errors of handlers and jobs from the program's listeners for uncaught errors. Those often end the process.
 *
 * @module
 */
import type { Effect, Scope } from "effect"
import type { EventEmitter } from "node:events"
import { builtin } from "../builtin.ts"
import { currentBlame } from "./blame.ts"
import { goOn, reportRejection } from "./catching.ts"
import { sharedHooks } from "./sharedHooks.ts"
import { blameOfEvent } from "./tracing.ts"

/** Returns whether it has dealt with an event of the process. The monitor has already reported an exception. */
const intercept = (event: unknown, error: unknown): boolean => {
  if (event !== "uncaughtException" && event !== "unhandledRejection") return false
  const blame = currentBlame() ?? blameOfEvent(error)
  const process: EventEmitter = builtin("node:process")
  if (blame === undefined || process.listeners(event).every((listener) => listener === goOn)) return false
  if (event === "unhandledRejection") reportRejection(blame, error)
  return true
}

/** It replaces a function that other code can see, so not every node has it. */
export const bypassListeners: Effect.Effect<void, never, Scope.Scope> = sharedHooks(() => {
  const process = builtin("node:process")
  const original = process.emit
  function emit(this: unknown, ...args: ReadonlyArray<unknown>): unknown {
    return intercept(args[0], args[1]) || Reflect.apply(original, this, args)
  }
  Reflect.set(process, "emit", emit)
  return [() => Reflect.get(process, "emit") === emit && Reflect.set(process, "emit", original)]
})
