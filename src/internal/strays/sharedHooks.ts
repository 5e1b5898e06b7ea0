/**
 * Changes to the whole process, which several nodes or workers in it may need.
 *
 * @module
 */
import { Effect, type Scope } from "effect"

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
