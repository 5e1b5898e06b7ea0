/**
 * Questions that have their result, while some members have not answered yet. Those usually answer a moment later, and a
 * cancellation of its own would cost an entry of the log. So it travels with the next question, or after a grace period.
 *
 * @module
 */
import { Effect, Latch } from "effect"

const graceMs = 1000

export class Stragglers {
  /** The ids of the members that have not answered, by the number of the question. */
  private readonly open = new Map<number, Set<number>>()
  private readonly hasAny = Latch.makeUnsafe()
  private readonly cancel: (number: number) => void

  constructor(cancel: (number: number) => void) {
    this.cancel = cancel
  }

  add(number: number, members: Set<number>): void {
    if (members.size === 0) return
    this.open.set(number, members)
    this.hasAny.openUnsafe()
  }

  replied(number: number, member: number): void {
    const members = this.open.get(number)
    if (members?.delete(member) === true && members.size === 0) this.open.delete(number)
  }

  cancelAll(numbers: Iterable<number> = this.open.keys()): void {
    for (const number of numbers) if (this.open.delete(number)) this.cancel(number)
  }

  readonly run: Effect.Effect<never> = Effect.forever(Effect.gen({ self: this }, function* () {
    yield* this.hasAny.await
    this.hasAny.closeUnsafe()
    const numbers = Array.from(this.open.keys())
    yield* Effect.sleep(graceMs)
    this.cancelAll(numbers)
  }))
}
