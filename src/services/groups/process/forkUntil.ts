/**
 * A background fiber whose cleanup always runs.
 *
 * @module
 */
import { Cause, Effect, type Scope } from "effect"

/**
 * Runs an effect until it fails or the scope closes, and then `end`. In a scope that is closed already, `Effect.forkScoped`
 * starts nothing, so it would skip the effect's finalizers too.
 */
export const forkUntil = Effect.fnUntraced(function* <E, R>(
  effect: Effect.Effect<never, E, R>,
  end: (cause: Cause.Cause<E>) => Effect.Effect<void>,
): Effect.fn.Return<void, never, R | Scope.Scope> {
  let isStarted = false
  const life = Effect.suspend(() => {
    isStarted = true
    return Effect.onError(effect, end)
  })
  yield* Effect.forkScoped(life, { startImmediately: true })
  if (!isStarted) yield* end(Cause.interrupt())
})
