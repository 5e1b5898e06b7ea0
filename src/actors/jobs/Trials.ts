/**
 * Finds out which job ends its process. All attempts in a process are lost together, so a loss blames none of them. A job that has
 * been lost twice is a suspect, and gets a trial: its next attempt has the process to itself, for as long as the last one lasted. Only
 * a loss in a trial sets it aside.
 *
 * A trial holds up the other jobs of its process, so it has a time limit. An attempt that outlasts it goes on, and is acquitted
 * before any other begins.
 *
 * @module
 */
import { Clock, Effect, Latch, Random, Semaphore } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"

/** A simulated process has a clock of its own. */
const byClock = new WeakMap<Clock.Clock, Trials>()

/** The longest random delay before a trial. Without it, jobs of one name would go first after every restart, and could starve the others. */
const jitterMs = 50

/** The trials of one process, for jobs of all names. */
export class Trials {
  /** The claims and attempts that are under way, and when the latest began. */
  private occupants = 0
  private enteredMs = -Infinity
  private readonly vacant = Latch.makeUnsafe(true)
  readonly awaitVacant: Effect.Effect<void> = this.vacant.await
  private readonly admission = Latch.makeUnsafe(true)
  private readonly oneAtATime = Semaphore.makeUnsafe(1)
  /** Tells the cluster that the attempt of the latest trial is no longer alone. */
  private acquittal: Effect.Effect<void> | undefined
  private readonly clock: Clock.Clock

  static readonly ofProcess: Effect.Effect<Trials> = Effect.map(Clock.Clock, (clock) => {
    const trials = byClock.get(clock) ?? new Trials(clock)
    byClock.set(clock, trials)
    return trials
  })

  private constructor(clock: Clock.Clock) {
    this.clock = clock
  }

  /** Makes an ordinary claim, once no trial is under way. */
  admit<A, E, R>(claim: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.andThen(this.admission.await, this.occupy(claim))
  }

  /** Runs an attempt. That of a trial has an acquittal. */
  run<A, E, R>(attempt: Effect.Effect<A, E, R>, acquittal: Effect.Effect<void> | undefined): Effect.Effect<A, E, R> {
    return this.occupy(Effect.gen({ self: this }, function* () {
      if (this.acquittal !== undefined) yield* this.acquittal
      const own = this.acquittal = acquittal && (yield* Effect.cached(acquittal))
      const leave = Effect.sync(() => this.acquittal === own && (this.acquittal = undefined))
      return yield* Effect.ensuring(attempt, leave)
    }))
  }

  /** Lets the running attempts end, or pass the age at which the suspect was lost. `begin` returns a wait for its attempt's end. */
  hold<E, R>(
    aloneMs: number,
    begin: (isAlone: boolean) => Effect.Effect<Effect.Effect<unknown>, E, R>,
  ): Effect.Effect<void, E, R> {
    const trial = Effect.gen({ self: this }, function* () {
      yield* this.admission.close
      yield* Effect.timeoutOption(this.vacant.await, Math.max(0, this.enteredMs + aloneMs - monotonicMs(this.clock)))
      const isOld = aloneMs > 0 && monotonicMs(this.clock) - this.enteredMs >= aloneMs - 1
      yield* Effect.timeoutOption(yield* begin(this.occupants === 0 || isOld), aloneMs)
    })
    // The claims that have waited go before the next trial.
    const inTurn = this.oneAtATime.withPermit(
      Effect.ensuring(trial, Effect.andThen(this.admission.open, Effect.sleep(1))),
    )
    return Effect.flatMap(Random.nextIntBetween(0, jitterMs), (ms) => Effect.delay(inTurn, ms))
  }

  private occupy<A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.acquireUseRelease(
      Effect.sync(() => {
        this.occupants++
        this.enteredMs = monotonicMs(this.clock)
        this.vacant.closeUnsafe()
      }),
      () => effect,
      () => Effect.sync(() => --this.occupants === 0 && this.vacant.openUnsafe()),
    )
  }
}
