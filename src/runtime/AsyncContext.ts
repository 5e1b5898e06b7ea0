/**
 * Keeps the host's asynchronous context from filling the memory, as it would on Deno: see `releaseSuspensions`.
 *
 * @module
 */
import { Effect } from "effect"
import { builtin, hasBuiltins } from "../internal/builtin.ts"
import { keepsSuspensions, releaseSuspensions } from "../internal/private/deno.ts"
import { fiberResource } from "../internal/private/effect.ts"

const prototype = hasBuiltins ? builtin("node:async_hooks").AsyncResource.prototype : undefined

const runInPlace = <This, Args extends Array<unknown>, A>(
  run: (this: This, ...args: Args) => A,
  self?: This,
  ...args: Args
): A => Reflect.apply(run, self, args)

let isReleasing = false

/** From now on, each fiber of this process frees its last suspension as it resumes. The resources of other code stay as they are. */
const releaseAllSuspensions = (): void => {
  if (isReleasing || !keepsSuspensions || prototype === undefined || prototype.runInAsyncScope === runInPlace) return
  isReleasing = true
  const { runInAsyncScope } = prototype
  prototype.runInAsyncScope = function (this: object, run, self, ...args) {
    if (Reflect.get(this, "type") !== fiberResource) return Reflect.apply(runInAsyncScope, this, [run, self, ...args])
    return Reflect.apply(runInAsyncScope, this, [() => {
      releaseSuspensions()
      return runInPlace(run, self, ...args)
    }])
  }
}

/**
 * Keeps the fibers of this process from growing with each suspension, and then runs an effect. On Deno 2.9.6, a fiber
 * otherwise keeps 450 bytes for each time that it was suspended. `AsyncLocalStorage` keeps working.
 *
 * Making a client or a node does the same for the whole process. In a program that makes neither, wrap a long loop in this.
 */
export const inFlatMemory = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.andThen(Effect.sync(releaseAllSuspensions), effect)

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
