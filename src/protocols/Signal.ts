/**
 * Lets fibers wait until a condition holds.
 *
 * @module
 */
import { Effect, Option, Stream } from "effect"

/** Called when a condition may have become true, or with the reason why it never will. */
export type Listener<E> = (failure?: Effect.Effect<never, E>) => void

/** Call `notify` after a change that may make a condition true. Waiting fibers then check their conditions again. */
export class Signal<in out E> {
  private readonly waiting = new Set<Listener<E>>()
  private failure: Effect.Effect<never, E> | undefined

  /** Waits until the condition holds. Fails if the signal fails first. */
  until(holds: () => boolean): Effect.Effect<void, E> {
    return Effect.suspend(() => holds() ? Effect.void : Effect.andThen(this.next(holds), this.until(holds)))
  }

  /**
   * Waits for the next notification. It checks the condition once more first, since that may have changed meanwhile.
   */
  private next(holds: () => boolean): Effect.Effect<void, E> {
    return Effect.callback((resume) => {
      if (holds()) return resume(Effect.void)
      return Effect.sync(this.once((failure) => resume(failure ?? Effect.void)))
    })
  }

  /**
   * Calls the listener at the next notification, once. If the signal has failed, calls it immediately. Returns a
   * function that removes the listener.
   */
  once(listener: Listener<E>): () => void {
    if (this.failure === undefined) this.waiting.add(listener)
    else listener(this.failure)
    return () => this.waiting.delete(listener)
  }

  /** The current value, and then each change. A slow reader gets only the latest. */
  changesOf<A extends object>(current: () => A): Stream.Stream<A, E> {
    return Stream.paginate<A | undefined, A, E>(
      undefined,
      (last) => Effect.map(this.until(() => current() !== last), () => [[current()], Option.some(current())]),
    )
  }

  notify(): void {
    this.tellAll()
  }

  /** Fails all fibers that wait, now and later. */
  fail(error: E): void {
    this.failure = Effect.fail(error)
    this.tellAll(this.failure)
  }

  private tellAll(failure?: Effect.Effect<never, E>): void {
    const told = [...this.waiting]
    this.waiting.clear()
    for (const listener of told) listener(failure)
  }
}
