/**
 * Keeps the host's asynchronous context from filling the memory, as it would on Deno: see `releaseSuspensions`.
 *
 * @module
 */
import { Effect, type Fiber, Scheduler } from "effect"
import { builtin, hasBuiltins } from "../internal/builtin.ts"
import { keepsSuspensions, releaseSuspensions } from "../internal/private/deno.ts"

/** Releases a fiber's suspensions whenever it resumes, and before it has to yield. */
class ReleasingScheduler extends Scheduler.MixedScheduler {
  override shouldYield(fiber: Fiber.Fiber<unknown, unknown>): boolean {
    const mustYield = super.shouldYield(fiber)
    if (mustYield || fiber.currentOpCount === 1) releaseSuspensions()
    return mustYield
  }
}

/**
 * Keeps the fiber of an effect, and its forks, from growing with each suspension, as they would on Deno. Fibers that use a
 * client or run on a node do not need it. It does nothing under a scheduler of another class than Effect's, as in a simulation.
 */
export const inFlatMemory = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  !keepsSuspensions
    ? effect
    : Effect.flatMap(Scheduler.Scheduler, (own) =>
      own instanceof Scheduler.MixedScheduler && own.constructor === Scheduler.MixedScheduler
        ? Effect.provideService(
          effect,
          Scheduler.Scheduler,
          new ReleasingScheduler(own.executionMode, own.setImmediate),
        )
        : effect)

const prototype = hasBuiltins ? builtin("node:async_hooks").AsyncResource.prototype : undefined

const runInPlace = <This, Args extends Array<unknown>, A>(
  run: (this: This, ...args: Args) => A,
  self?: This,
  ...args: Args
): A => Reflect.apply(run, self, args)

/** Runs `body`, which must be synchronous, while `AsyncResource` does not switch contexts. */
export const withoutAsyncContext = <A>(body: () => A): A => {
  if (prototype === undefined) return body()
  const { runInAsyncScope } = prototype
  prototype.runInAsyncScope = runInPlace
  try {
    return body()
  } finally {
    prototype.runInAsyncScope = runInAsyncScope
  }
}

/**
 * Stops `AsyncResource` from switching contexts, for all code in this process. Every fiber then resumes a little faster, and
 * none grows on Deno. Never call it if your program or a library uses `AsyncLocalStorage`: one request could see what
 * that holds for another.
 */
export const leaveAsyncContext = (): void => {
  if (prototype !== undefined) prototype.runInAsyncScope = runInPlace
}
