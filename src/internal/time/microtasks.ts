/**
 * Brings the promises that a handler leaves behind under its time limit. They would go on right after its batch, before that has
 * left the node. So an endless loop there would hang one leader after the other.
 *
 * A host has one queue of microtasks, and a stop drops all that are in it. So we empty it before any handler runs. Then it holds only
 * what handlers have added, and we can empty it again after each. That is impossible within a microtask.
 *
 * @module
 */
import { Option } from "effect"
import { builtin, hasBuiltins } from "../builtin.ts"
import { once } from "../memoize.ts"
import { runMicrotasks } from "../private/runMicrotasks.ts"
import { currentBlame, restoreBlame, withBlame } from "../strays/blame.ts"
import { type within, withinMore } from "./timeLimit.ts"

/** A task is *isolated* if it has begun with an empty queue. It is *limited* while it runs handlers. */
let state: "outside" | "isolated" | "limited" | "draining" = "outside"

/** When the time of those handlers is up. */
let endMs = 0

/** How long a handler's promises may run after it has used up its own time. */
const leftoverMs = 250

/** How a chain of `nextTick` callbacks is stopped after that. */
const chain = { limitMs: 5, maxStops: 200 }

/** On Node, a `nextTick` callback throws to this caller, and leaves its context behind. From a microtask, its error takes the usual way. */
const runAll = (): void => {
  const blame = currentBlame()
  while (true) {
    try {
      runMicrotasks()
      break
    } catch (error) {
      queueMicrotask(() => {
        throw error
      })
    }
  }
  if (currentBlame() !== blame) restoreBlame(blame)
}

const drain = (): void => {
  const before = state
  state = "draining"
  runAll()
  state = before
}

/** A stop drops no `nextTick` callback. But it ends a chain of those if it comes between two links, so we keep stopping. */
const endLeftovers = (): Option.Option<void> => {
  const ended = withinMore(leftoverMs, drain)
  let last = ended
  for (let stops = 0; Option.isNone(last) && stops < chain.maxStops; stops++) last = withinMore(chain.limitMs, drain)
  return ended
}

/** Runs the waiting microtasks, and then a task. Call it only where the event loop could have run them too. */
export const isolated = (task: () => void): void => {
  if (state !== "outside") return task()
  state = "isolated"
  try {
    drain()
    task()
  } finally {
    state = "outside"
  }
}

/** Runs handlers under a limit. In an isolated task, that covers their promises. */
export const withPromises = <A>(limit: typeof within, limitMs: number, run: () => A): Option.Option<A> => {
  if (state !== "isolated") return limit(limitMs, run)
  drain()
  state = "limited"
  endMs = performance.now() + limitMs
  try {
    const result = limit(limitMs, run)
    return performance.now() < endMs ? result : Option.andThen(endLeftovers(), result)
  } finally {
    state = "isolated"
  }
}

/** Call it after each handler. Its promises then go on within its time, until they wait for a timer or for input. */
export const finishPromises = (): void => {
  if (state === "limited" && performance.now() < endMs) drain()
}

const host = once(() => ({ process: builtin("node:process"), timers: builtin("node:timers") }))

/** The callbacks of `afterMicrotasks`. While there are any, a tick is on its way or running. */
const callbacks: Array<() => void> = []

/** One tick serves all, also those that come meanwhile: a lone call needs several in a row. */
const runCallbacks = (): void => {
  if (state !== "outside") return void host().timers.setImmediate(runCallbacks)
  try {
    for (; callbacks.length > 0; callbacks.shift()) {
      runAll()
      callbacks[0]?.()
    }
  } catch (error) {
    callbacks.shift()
    if (callbacks.length > 0) host().timers.setImmediate(runCallbacks)
    throw error
  }
}

/** Calls back once the running code and all microtasks have ended. No stop drops the callback, and no drain runs it. */
export const afterMicrotasks = (callback: () => void): void => {
  if (!hasBuiltins) return queueMicrotask(callback)
  const { process, timers } = host()
  if (state === "limited" || state === "draining") return void timers.setImmediate(callback)
  if (callbacks.length === 0) withBlame(undefined, () => process.nextTick(runCallbacks))
  callbacks.push(callback)
}
