/**
 * A clock on which computing takes no time. A node cuts its work into slices by `performance.now`, and treats a slow run
 * differently from a quick one. So on the real clock, its counts would depend on the speed and the load of the machine.
 *
 * @module
 */
import { Script } from "node:vm"

/** Lifts the time limits of handlers. Another thread keeps those by the real clock, and a run that it stops counts as slow. */
const liftTimeLimits = (): void => {
  const { runInContext } = Script.prototype
  Script.prototype.runInContext = function (this: Script, context, options) {
    return runInContext.call(this, context, { ...options, timeout: undefined })
  }
}

/** Makes `performance.now` stand still, except that a timer of `setTimeout` moves it to the time at which it was due. */
export const stepClock = (): void => {
  liftTimeLimits()
  const { setTimeout } = globalThis
  let nowMs = performance.now()
  performance.now = () => nowMs
  Reflect.set(
    globalThis,
    "setTimeout",
    (task: (...args: Array<unknown>) => void, delayMs = 0, ...args: Array<unknown>) => {
      const dueMs = nowMs + delayMs
      return setTimeout(() => {
        nowMs = Math.max(nowMs, dueMs)
        task(...args)
      }, delayMs)
    },
  )
}
