/**
 * Runs an Effect to completion at once, on a scheduler that never lets it wait.
 *
 * @module
 */
import { Context, Effect, type Exit, Scheduler } from "effect"

/**
 * A function that throws: it stands in for a feature that handlers may not use, and its error says what to do instead.
 */
export const forbidden = (what: string, cure: string) => (): never => {
  throw new Error(`a handler may not use ${what}; ${cure}`)
}

const noFibers = forbidden("other fibers", "it runs to completion on its own")

const atOnce: Scheduler.Scheduler = {
  executionMode: "sync",
  // Yielding would suspend the program, so it never yields, however long it runs.
  shouldYield: () => false,
  makeDispatcher: () => ({ scheduleTask: noFibers, flush: () => {} }),
}

/** The context with a scheduler on which nothing can wait. */
export const sealed = <R>(context: Context.Context<R>): Context.Context<R> =>
  Context.add(context, Scheduler.Scheduler, atOnce)

/**
 * Runs an effect in a sealed context and returns its exit. If the effect suspends, it is interrupted, and the result is
 * `undefined`.
 */
export const complete = <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  context: Context.Context<R>,
): Exit.Exit<A, E> | undefined => {
  const fiber = Effect.runForkWith(context)(effect)
  const exit = fiber.pollUnsafe()
  if (exit === undefined) fiber.interruptUnsafe()
  return exit
}
