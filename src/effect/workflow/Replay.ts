/**
 * Holds back new activities while other branches of a run repeat their steps. Those may end a race or fail a parallel
 * block, and an activity that lost once must not start again in every later run.
 *
 * @module
 */
import { Effect, Latch } from "effect"

export class Replay {
  /** How many steps have begun. */
  #begun = 0
  /** How many had begun when the other branches last had time to go on. */
  #followed: number
  #underWay = 0
  readonly #quiet = Latch.makeUnsafe(true)

  /** A run that has saved steps may come to a new activity before it comes to the first of them. */
  constructor(hasSavedSteps: boolean) {
    this.#followed = hasSavedSteps ? -1 : 0
  }

  /** Takes a step that does none of the workflow's own work: it reads a result, or completes a deferred. */
  step<A, E>(step: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const begin = Effect.sync(() => {
      this.#begun++
      this.#underWay++
      this.#quiet.closeUnsafe()
    })
    const end = Effect.sync(() => --this.#underWay === 0 && this.#quiet.openUnsafe())
    return Effect.acquireUseRelease(begin, () => step, () => end)
  }

  /** Gives the other branches a turn. If they take such steps, waits until they have paused for a millisecond. */
  readonly caughtUp: Effect.Effect<void> = Effect.gen({ self: this }, function* () {
    yield* Effect.yieldNow
    while (this.#followed < this.#begun) {
      const begun = this.#begun
      yield* this.#quiet.whenOpen(Effect.sleep(1))
      this.#followed = Math.max(this.#followed, begun)
    }
  })
}
