/**
 * Random numbers for handlers and jobs that depend only on a story, and not on the log that carries it.
 *
 * @module
 */
import { Context, Effect, Random, Record } from "effect"
import { Entropy } from "../../../model/Entropy.ts"
import { SeededRandom } from "../../../replicated/machine/run/EntryContext.ts"
import { effectOf } from "../../../replicated/machine/service/programOf.ts"
import type { Any, Body, Call } from "../../../replicated/machine/service/Service.ts"

export class Chance implements Random.Random {
  /** Whether a number was drawn since the last `reset`. */
  hasDrawn = false
  /** Whether one was drawn from `Random`, which may decide what code does. `Entropy` only gives ids. */
  hasUsedRandom = false
  readonly #random: Random.Random = {
    nextDoubleUnsafe: () => this.#asRandom().nextDoubleUnsafe(),
    nextIntUnsafe: () => this.#asRandom().nextIntUnsafe(),
  }
  /** Provides it as `Random` and as `Entropy`. */
  readonly context: Context.Context<never> = Context.add(Context.make(Random.Random, this.#random), Entropy, this)
  readonly #numbers = new SeededRandom()
  #seed: number

  constructor(seed = 0) {
    this.#seed = seed
  }

  /** Starts again, by default with the same numbers. */
  reset(seed: number = this.#seed): void {
    this.#seed = seed
    this.hasDrawn = false
    this.hasUsedRandom = false
  }

  nextDoubleUnsafe(): number {
    if (!this.hasDrawn) this.#numbers.reseed(this.#seed, 0)
    this.hasDrawn = true
    return this.#numbers.nextDouble()
  }

  nextIntUnsafe(): number {
    return Math.floor(this.nextDoubleUnsafe() * Number.MAX_SAFE_INTEGER)
  }

  /** A service whose handlers draw these numbers. It has no workers. */
  drawnBy(service: Any): Any {
    return withHandlers(
      { ...service, singletons: {} },
      (handle) => (state, payload, call) =>
        Effect.withFiber((fiber) => {
          const isOutermost = fiber.getRef(Entropy) !== this
          if (isOutermost) this.reset()
          return Effect.provideContext(effectOf(handle(state, payload, call)), this.context)
        }),
    )
  }

  #asRandom(): this {
    this.hasUsedRandom = true
    return this
  }
}

/** A handler of a service, without its types. */
export type Handle = (state: unknown, payload: unknown, call: Call) => Body<unknown, unknown>

/** A service with each handler wrapped. */
export const withHandlers = (service: Any, wrap: (handle: Handle, procedure: string) => Handle): Any => {
  // The types of `ReplicatedService.make` ensure such functions.
  const handlers = service.handlers as Record<string, Handle>
  return { ...service, handlers: Record.map(handlers, wrap) }
}
