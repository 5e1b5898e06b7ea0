/**
 * Work that the watch leaves for a member, which does it in order.
 *
 * @module
 */
import { Effect, Latch } from "effect"
import { Backlog } from "./Backlog.ts"

export class Chores {
  private readonly waiting: Backlog<Effect.Effect<void>>
  private readonly hasWork = Latch.makeUnsafe()

  constructor(capacity: number) {
    this.waiting = new Backlog(capacity)
  }

  /** Returns false if there is no room. */
  add(chore: Effect.Effect<void>, length: number): boolean {
    const isAdded = this.waiting.add(chore, length)
    this.hasWork.openUnsafe()
    return isAdded
  }

  readonly run: Effect.Effect<never> = Effect.suspend(() => {
    const chore = this.waiting.take()
    if (chore !== undefined) return chore
    this.hasWork.closeUnsafe()
    return this.hasWork.await
  }).pipe(Effect.forever, Effect.ensuring(Effect.sync(() => this.waiting.clear())))
}
