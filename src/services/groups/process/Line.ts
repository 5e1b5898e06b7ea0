/**
 * A queue in which an item takes its place at once, even if its sender must then wait for room. So none overtakes another.
 *
 * @module
 */
import { Deferred, Effect, Latch } from "effect"
import { mostUnsent } from "../limits.ts"

export class Line<A extends object> {
  private readonly items = new Set<A>()
  private readonly hasItems = Latch.makeUnsafe()
  private taken = Deferred.makeUnsafe<void>()

  /** The result waits while the line is too long. Interrupting that wait withdraws the item. */
  add(item: A): Effect.Effect<void> {
    const { items, taken } = this
    const hasRoom = items.add(item).size <= mostUnsent
    this.hasItems.openUnsafe()
    return hasRoom
      ? Effect.void
      : Effect.onInterrupt(Deferred.await(taken), () => Effect.sync(() => items.delete(item)))
  }

  /** Yields before it takes, so that items that are added together stay together. */
  readonly takeAll: Effect.Effect<ReadonlyArray<A>> = this.hasItems.await.pipe(
    Effect.andThen(Effect.yieldNow),
    Effect.map(() => {
      const [items, taken] = [Array.from(this.items), this.taken]
      this.items.clear()
      this.hasItems.closeUnsafe()
      this.taken = Deferred.makeUnsafe()
      Deferred.doneUnsafe(taken, Effect.void)
      return items
    }),
  )

  /** From now on, no sender waits. */
  readonly close: Effect.Effect<unknown> = Effect.sync(() => Deferred.doneUnsafe(this.taken, Effect.void))
}
