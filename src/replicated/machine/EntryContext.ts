/**
 * Runs handlers with the time and the random numbers of a log entry.
 *
 * @module
 */
import { Clock, Context, Effect, Exit, Random } from "effect"
import { complete, sealed } from "../../role/complete.ts"
import { Chance } from "./Chance.ts"
import { Dispatch } from "./Local.ts"
import { programOf } from "./programOf.ts"
import type { Body } from "./Service.ts"

const waits = "it suspended; a handler runs to completion by itself and waits for nothing"

const perform = <A, E>(effect: Effect.Effect<A, E>, services: Context.Context<never>): Exit.Exit<A, E> =>
  Exit.isExit(effect) ? effect as Exit.Exit<A, E> : complete(effect, services) ?? Exit.die(new Error(waits))

/**
 * The only services that handlers have: Effect's `Clock` and `Random`, with values from the log. The clock stands still
 * while a handler runs.
 */
export class EntryContext {
  private nowMs = 0
  private seed = 0
  private ordinal = 0
  private isSeeded = false
  private readonly chance = new Chance()
  private readonly world: Context.Context<never>
  private provided: Context.Context<never> | undefined

  constructor() {
    const millis = () => this.nowMs
    const nanos = () => BigInt(this.nowMs) * 1_000_000n
    const draw = () => {
      if (!this.isSeeded) {
        this.chance.reseed(this.seed, this.ordinal)
        this.isSeeded = true
      }
      return this.chance.nextDouble()
    }
    const integers = Number.MAX_SAFE_INTEGER - Number.MIN_SAFE_INTEGER
    this.world = sealed(
      Context.make(Clock.Clock, {
        currentTimeMillisUnsafe: millis,
        currentTimeNanosUnsafe: nanos,
        monotonicTimeNanosUnsafe: nanos,
        currentTimeMillis: Effect.sync(millis),
        currentTimeNanos: Effect.sync(nanos),
        monotonicTimeNanos: Effect.sync(nanos),
        sleep: () => Effect.die(new Error(waits)),
      }).pipe(Context.add(Random.Random, {
        nextDoubleUnsafe: draw,
        nextIntUnsafe: () => Math.floor(draw() * integers) + Number.MIN_SAFE_INTEGER,
      })),
    )
  }

  /** Sets the time, in milliseconds since 1970, and the seed. See `Chance.reseed`. `provided` comes from middleware. */
  set(nowMs: number, seed: number, ordinal: number, provided?: Context.Context<never>): void {
    this.provided = provided
    this.nowMs = nowMs
    this.seed = seed
    this.ordinal = ordinal
  }

  /**
   * Runs a handler's program to its end. Every program that runs in the same context draws the same random numbers. A
   * program that yields nothing, or only exits, needs no fiber.
   *
   * A handler that another one has called `inherits` its services, and draws the next of its random numbers.
   */
  run<A, E>(begin: () => Body<A, E>, dispatch?: Dispatch, inherits?: Context.Context<never>): Exit.Exit<A, E> {
    if (inherits === undefined) this.isSeeded = false
    const own = inherits ?? (this.provided === undefined ? this.world : Context.merge(this.provided, this.world))
    const services = dispatch === undefined ? own : Context.add(own, Dispatch, dispatch)
    try {
      const program = programOf(begin())
      let result = program.next()
      while (result.done !== true) {
        const exit = perform(result.value, services)
        if (Exit.isFailure(exit)) return Exit.failCause(exit.cause)
        result = program.next(exit.value)
      }
      return Exit.succeed(result.value)
    } catch (defect) {
      return Exit.die(defect)
    }
  }
}
