/**
 * Finds out which job ends its process. All attempts in a process are lost together, so a loss blames none of them. A job that has
 * been lost twice is a suspect, and gets a trial: its next attempt has the process to itself. Only a loss in a trial sets it aside.
 *
 * A trial holds up the other jobs of its process, so the first one is brief. An attempt that outlasts it goes on, and is acquitted
 * before any other begins. If it is lost as early as before, its next trial lasts beyond that age.
 *
 * @module
 */
import { Clock, Effect, Fiber, Latch, Random, Semaphore } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { maxAloneMs } from "./limits.ts"

/** A simulated process has a clock of its own. */
const byClock = new WeakMap<Clock.Clock, Trials>()

/** The longest random delay before a trial. Without it, jobs of one name would go first after every restart, and could starve the others. */
const jitterMs = 50

const pollMs = 20

interface Occupant {
  readonly sinceMs: number
}

/** An attempt that has begun, and for how long other jobs must wait. */
export interface Started {
  readonly fiber: Fiber.Fiber<void>
  readonly aloneMs: number
}

/** The trials of one process, for jobs of all names. */
export class Trials {
  /** The claims and attempts that are under way. */
  private readonly occupants = new Set<Occupant>()
  private latest: { readonly fiber: Started["fiber"]; readonly beganMs: number; readonly ageMs: number } | undefined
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

  /** How long the attempt of the latest trial stays too young for another trial to begin. Other jobs go on meanwhile. */
  untilNextMs(ageMs: number): number {
    const { latest } = this
    if (latest === undefined || latest.fiber.pollUnsafe() !== undefined) return 0
    return Math.max(0, latest.beganMs + Math.min(Math.max(ageMs, latest.ageMs), maxAloneMs) - monotonicMs(this.clock))
  }

  /** Lets the running attempts end, or pass the age at which the suspect was lost. Then it begins the suspect's attempt. */
  hold<E, R>(
    ageMs: number,
    begin: (isAlone: boolean) => Effect.Effect<Started | undefined, E, R>,
  ): Effect.Effect<void, E, R> {
    const trial = Effect.gen({ self: this }, function* () {
      if (this.untilNextMs(ageMs) > 0) return
      yield* this.admission.close
      const isOld = yield* Effect.isSuccess(Effect.timeout(this.awaitAge(ageMs), ageMs + jitterMs))
      const started = yield* begin(this.occupants.size === 0 || (ageMs > 0 && isOld))
      if (started === undefined) return
      this.latest = { fiber: started.fiber, ageMs, beganMs: monotonicMs(this.clock) }
      yield* Effect.timeoutOption(Fiber.await(started.fiber), started.aloneMs)
    })
    // The claims that have waited go before the next trial.
    const inTurn = this.oneAtATime.withPermit(
      Effect.ensuring(trial, Effect.andThen(this.admission.open, Effect.sleep(1))),
    )
    return Effect.flatMap(Random.nextIntBetween(0, jitterMs), (ms) => Effect.delay(inTurn, ms))
  }

  /** Waits until nothing under way is younger than this. */
  private awaitAge(ageMs: number): Effect.Effect<void> {
    const isYoung = ({ sinceMs }: Occupant) => monotonicMs(this.clock) - sinceMs < ageMs
    return Effect.gen({ self: this }, function* () {
      while (this.occupants.values().some(isYoung)) yield* Effect.sleep(pollMs)
    })
  }

  private occupy<A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    const { clock, occupants, vacant } = this
    const enter = Effect.sync(() => {
      const occupant = { sinceMs: monotonicMs(clock) }
      occupants.add(occupant)
      vacant.closeUnsafe()
      return occupant
    })
    const leave = (occupant: Occupant) =>
      Effect.sync(() => {
        occupants.delete(occupant)
        if (occupants.size === 0) vacant.openUnsafe()
      })
    return Effect.acquireUseRelease(enter, () => effect, leave)
  }
}
