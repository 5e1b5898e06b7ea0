/**
 * Drives a simulated world: either from the start of one program to its end, or in the background of an ordinary
 * program.
 *
 * @module
 */
import { setImmediate } from "node:timers"
import { Cause, Clock, Context, Duration, Effect, Exit, Fiber, Option, Scheduler, type Scope } from "effect"
import { WebCrypto } from "effect/crypto/WebCrypto"
import type { TestClock } from "effect/testing"
import { builtin } from "../../internal/builtin.ts"
import { once } from "../../internal/memoize.ts"
import { Timers } from "../../internal/time/Timers.ts"
import { Recorder } from "../../model/Trace.ts"
import { withoutAsyncContext } from "../../runtime/AsyncContext.ts"
import { Events } from "./Events.ts"
import { OnRealWorld, withTraps } from "./RealWorldTraps.ts"
import { type RealWorld, type SimulationError, Stalled } from "./SimulationError.ts"
import * as VirtualClock from "./VirtualClock.ts"
import { type Settings, type TraceEntry, World } from "./World.ts"

/** What was observed during a run. */
export interface Observations {
  /** The virtual time that has passed, in milliseconds with fractions. */
  readonly elapsedMs: number
  /** How many tasks ran and timed events came due. */
  readonly steps: number
  /** A digest of everything that happened: equal for equal runs, whether recorded or not. */
  readonly digest: number
  /** Empty unless the run was recorded. */
  readonly trace: ReadonlyArray<TraceEntry>
}

/** The result of a run that ended normally. */
export interface Result<A> extends Observations {
  /** What the program returned; `None` if the duration passed first. */
  readonly value: Option.Option<A>
}

/** The report of a run, however it ended. */
export interface Report<A, E> extends Observations {
  readonly exit: Exit.Exit<Option.Option<A>, E | SimulationError>
}

/** Why a program was interrupted before its own end. */
type Ending = "duration passed" | SimulationError

/** The virtual time that an interrupted program has for its finalizers. */
const graceMs = 600_000

const inCircles = "the program made too many steps without any time passing, and seems to be stuck in a loop; " +
  "if it is not, raise `maxStepsAtOneTime`"
const nothingLeft = "nothing is ready and nothing is scheduled, but the program has not ended: a fiber waits for " +
  "something that never happens in this world, such as an offer to a queue, a completed Deferred, or an outside callback"
const noEnd = "the program was interrupted, but its finalizers have not ended after ten minutes of virtual time"

/** Deno loads part of its hashes at their first use, and runs all waiting promises then. That must not happen within a world. */
const loadHashes = once(() => builtin("node:crypto").createHash("sha256"))

/** A run, which advances only when `advance` is called. */
export class Run<A, E> {
  readonly #program: Effect.Effect<A, E, Scope.Scope>
  readonly #seed: string
  readonly #maxStepsAtOneTime: number
  readonly #world: World
  #root: Fiber.Fiber<A, E> | undefined
  #ending: Ending | undefined
  #interrupted = false
  #untilMs: number
  #untilStep = Infinity

  constructor(program: Effect.Effect<A, E, Scope.Scope>, settings: Settings) {
    loadHashes()
    this.#program = program
    this.#seed = settings.seed
    this.#maxStepsAtOneTime = settings.maxStepsAtOneTime
    this.#untilMs = settings.durationMs
    this.#world = new World(settings)
  }

  /** Makes up to this many steps, synchronously. Returns the report once the run has ended. */
  advance(steps: number): Report<A, E> | undefined {
    const world = this.#world
    const end = (use: RealWorld) => this.#endBy(use)
    const caught = (use: RealWorld) => (Fiber.getCurrent()?.getRef(OnRealWorld) ?? end)(use)
    const listener = { caught, identity: () => world.identity() }
    return withoutAsyncContext(() => withTraps(listener, () => this.#proceed(steps)))
  }

  #proceed(steps: number): Report<A, E> | undefined {
    const root = this.#root ??= Effect.runForkWith(this.#world.services())(Effect.scoped(this.#program))
    for (let step = 0; step < steps; step++) {
      const exit = root.pollUnsafe()
      if (exit !== undefined) return this.#report(this.#judge(exit))
      if (this.#ending !== undefined && !this.#interrupted) this.#interrupt(root)
      else if (!this.#step()) return this.#report(Exit.fail(this.#failure() ?? this.#stalled(noEnd)))
    }
  }

  /** Makes one step, or finds out why there is none to make. Returns whether the run can continue. */
  #step(): boolean {
    const world = this.#world
    if (world.steps >= this.#untilStep) return false
    if (!world.step(this.#untilMs)) {
      if (this.#interrupted) return false
      if (!world.isIdle) world.passTo(this.#untilMs)
      this.#endBy(world.isIdle ? this.#stalled(nothingLeft) : "duration passed")
    }
    if (world.stepsAtThisTime > this.#maxStepsAtOneTime) this.#endBy(this.#stalled(inCircles))
    return true
  }

  /** A use of the real world takes precedence over a passed duration, because it may be the reason. */
  #endBy(ending: Ending): void {
    if (this.#ending === undefined || this.#ending === "duration passed") this.#ending = ending
  }

  #interrupt(root: Fiber.Fiber<A, E>): void {
    this.#interrupted = true
    this.#untilMs = this.#world.nowMs + graceMs
    this.#untilStep = this.#world.steps + this.#maxStepsAtOneTime
    root.interruptUnsafe()
  }

  #judge(exit: Exit.Exit<A, E>): Report<A, E>["exit"] {
    const failure = this.#failure()
    if (failure !== undefined) return Exit.fail(failure)
    if (this.#ending === undefined) return Exit.map(exit, Option.some)
    return Exit.isSuccess(exit) || Cause.hasInterruptsOnly(exit.cause)
      ? Exit.succeed(Option.none())
      : Exit.failCause(exit.cause)
  }

  #failure(): SimulationError | undefined {
    return this.#ending === "duration passed" ? undefined : this.#ending
  }

  #stalled(problem: string): Stalled {
    return new Stalled({ seed: this.#seed, atMs: this.#world.nowMs, problem })
  }

  #report(exit: Report<A, E>["exit"]): Report<A, E> {
    const { digest, nowMs, steps, trace } = this.#world
    return { exit, elapsedMs: nowMs, steps, digest, trace }
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// A simulated world that runs by itself, inside an ordinary program such as a test. Unlike `Simulation.run`, it lets the
// program use promises.

/** The host gets a turn after this many steps, or this much virtual time. Promises settle only then. */
const [stepsAtOnce, msAtOnce] = [10_000, 100]

/** Steps a world whenever it has work. Time passes when every fiber waits. */
class Driver {
  readonly #world: World
  #holds = 0
  #isAwake = false

  constructor(world: World) {
    this.#world = world
  }

  wake(): void {
    if (this.#isAwake) return
    this.#isAwake = true
    setImmediate(() => this.#turn())
  }

  /** Stops time. Returns a function that lets it pass again. */
  hold(): () => void {
    this.#holds++
    return () => {
      this.#holds--
      this.wake()
    }
  }

  #turn(): void {
    const world = this.#world
    const [endMs, endStep] = [world.nowMs + msAtOnce, world.steps + stepsAtOnce]
    while (world.steps < endStep && world.step(this.#holds > 0 ? world.nowMs : endMs));
    this.#isAwake = false
    if (world.steps < endStep) {
      if (world.isIdle || this.#holds > 0) return
      world.passTo(endMs)
    }
    this.wake()
  }
}

const cannotSet = "the time of a test cluster cannot be set, because its nodes live through every moment; " +
  "use TestClock.adjust or Effect.sleep"

type Controls = Pick<TestClock.TestClock, "adjust" | "setTime" | "withLive">

/** Adds the controls of Effect's `TestClock`. */
const withControls = (clock: Clock.Clock, live: Clock.Clock, driver: Driver): Clock.Clock & Controls => ({
  ...clock,
  adjust: (duration) => clock.sleep(Duration.fromInputUnsafe(duration)),
  setTime: () => Effect.die(new Error(cannotSet)),
  withLive: (effect) =>
    Effect.acquireUseRelease(
      Effect.sync(() => driver.hold()),
      () => Effect.provideService(effect, Clock.Clock, live),
      (release) => Effect.sync(release),
    ),
})

type Platform = typeof WebCrypto.Service

/** Stops time during a digest. Effect derives the id of each workflow from one, and a busy machine is slow to deliver it. */
const withTimelessDigest = (real: Platform, driver: Driver): Platform => {
  const digest = (...given: Parameters<Platform["subtle"]["digest"]>) =>
    real.subtle.digest(...given).finally(driver.hold())
  return overriding(real, { subtle: overriding(real.subtle, { digest }) })
}

/** The methods of a platform's object work only on that very object. */
const overriding = <A extends object>(real: A, parts: Partial<A>): A =>
  new Proxy(real, {
    get: (_, key) => {
      const part: unknown = Reflect.get(parts, key) ?? Reflect.get(real, key)
      return typeof part === "function" ? part.bind(real) : part
    },
  })

/** Starts a world, and returns its services. It rests when nothing in it is ready or scheduled. */
export const startFreeRun = (seed: number | string): Context.Context<never> => {
  const world = new World({ seed: String(seed), record: false, preemptEvery: 8 })
  const driver = new Driver(world)
  const services = world.services()
  const [own, timers] = [Context.get(services, Scheduler.Scheduler), Context.get(services, Timers)]
  const tasks = own.makeDispatcher()
  const dispatcher: Scheduler.SchedulerDispatcher = {
    scheduleTask: (task, priority) => {
      tasks.scheduleTask(task, priority)
      driver.wake()
    },
    flush: () => tasks.flush(),
  }
  const after: Timers["after"] = (delayMs, callback) => {
    driver.wake()
    return timers.after(delayMs, callback)
  }
  const nowMs = () => world.nowMs
  const clock = VirtualClock.make({
    monotonicMs: nowMs,
    wallMs: nowMs,
    readyAfter: (delayMs, task) => after(delayMs, () => tasks.scheduleTask(task, 0)),
  })
  return services.pipe(
    Context.add(Scheduler.Scheduler, {
      executionMode: "async",
      shouldYield: (fiber) => own.shouldYield(fiber),
      makeDispatcher: () => dispatcher,
    }),
    Context.add(Timers, { after }),
    Context.add(Clock.Clock, withControls(clock, Context.get(Context.empty(), Clock.Clock), driver)),
    Context.add(WebCrypto, withTimelessDigest(WebCrypto.defaultValue(), driver)),
    Context.omit(Recorder, Events),
  )
}
