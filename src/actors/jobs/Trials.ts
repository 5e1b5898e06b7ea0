/**
 * Finds out which job ends its process. All attempts in a process are lost together, so a loss blames none of them. A job that has
 * been lost twice is a suspect, and its next attempt is a trial. Trials begin a few seconds apart.
 *
 * Most suspects are innocent, so their trials hold up other jobs only briefly. Such a suspect is to blame if nothing else ran in its
 * process. One that is lost beside others, but at the same age as before, becomes a prime suspect. Its next trial waits until all
 * running attempts are old, and keeps new ones out until it has passed that age.
 *
 * An attempt that outlasts its trial goes on, and is acquitted before any other begins.
 *
 * @module
 */
import { Clock, Effect, Fiber, Latch, Random, Semaphore } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { HeadStart } from "./HeadStart.ts"
import { briefAloneMs, maxStaggerMs, staggerMs } from "./limits.ts"
import type { Claimed } from "./procedures.ts"

/** A simulated process has a clock of its own. */
const byClock = new WeakMap<Clock.Clock, Trials>()

/** The longest random delay before a trial. Without it, jobs of one name would go first after every restart, and could starve the others. */
const jitterMs = 50

const pollMs = 20

interface Occupant {
  readonly sinceMs: number
}

/** An attempt that has begun. */
export interface Started {
  readonly fiber: Fiber.Fiber<void>
  readonly job: Claimed
}

/** The running attempt of a suspect. */
interface OnTrial extends Occupant {
  readonly ageMs: number
  readonly isPrime: boolean
}

/** The trials of one process, for jobs of all names. */
export class Trials {
  readonly headStart: HeadStart
  /** The claims and attempts that are under way. */
  private readonly occupants = new Set<Occupant>()
  private readonly suspects = new Set<OnTrial>()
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
    this.headStart = new HeadStart(clock)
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
      return yield* Effect.ensuring(this.headStart.during(attempt), leave)
    }))
  }

  /** How long the next trial must wait, for the head start or for suspects that are too young. Other jobs go on meanwhile. */
  untilNextMs(isPrime: boolean): number {
    const oldAtMs = (one: OnTrial) =>
      one.sinceMs + (isPrime || one.isPrime ? Math.min(one.ageMs, maxStaggerMs) : staggerMs)
    const waitsMs = this.suspects.values().map((one) => oldAtMs(one) - monotonicMs(this.clock))
    return Math.max(this.headStart.holdSuspect(), ...waitsMs)
  }

  /** Holds a trial, unless it is too early. `begin` claims the suspect, and starts its attempt. */
  hold<E, R>(
    { aloneMs, isPrime }: { readonly aloneMs: number; readonly isPrime: boolean },
    begin: (isAlone: boolean) => Effect.Effect<Started | undefined, E, R>,
  ): Effect.Effect<void, E, R> {
    const trial = Effect.gen({ self: this }, function* () {
      if (this.untilNextMs(isPrime) > 0) return
      yield* this.admission.close
      const isAlone = yield* isPrime && aloneMs > 0 ? this.awaitAge(aloneMs) : this.awaitVacantBriefly()
      const started = yield* begin(isAlone)
      if (started?.job.suspect === undefined) return
      const { fiber, job: { suspect } } = started
      const running = { ageMs: suspect.ageMs, isPrime, sinceMs: monotonicMs(this.clock) }
      this.suspects.add(running)
      fiber.addObserver(() => this.suspects.delete(running))
      yield* Effect.timeoutOption(Fiber.await(fiber), isPrime ? suspect.aloneMs : isAlone ? briefAloneMs : 0)
    })
    // The claims that have waited go before the next trial.
    const inTurn = this.oneAtATime.withPermit(
      Effect.ensuring(trial, Effect.andThen(this.admission.open, Effect.sleep(1))),
    )
    return Effect.flatMap(Random.nextIntBetween(0, jitterMs), (ms) => Effect.delay(inTurn, ms))
  }

  /** Returns whether the process is vacant. A suspect that is still running is unlikely to end soon. */
  private awaitVacantBriefly(): Effect.Effect<boolean> {
    if (this.suspects.size > 0) return Effect.succeed(false)
    return Effect.isSuccess(Effect.timeout(this.vacant.await, briefAloneMs))
  }

  /** Waits until nothing under way is younger than this. Returns false if a slow claim has prevented that. */
  private awaitAge(ageMs: number): Effect.Effect<boolean> {
    const isYoung = ({ sinceMs }: Occupant) => monotonicMs(this.clock) - sinceMs < ageMs
    const wait = Effect.gen({ self: this }, function* () {
      while (this.occupants.values().some(isYoung)) yield* Effect.sleep(pollMs)
    })
    return Effect.isSuccess(Effect.timeout(wait, ageMs + briefAloneMs))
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
