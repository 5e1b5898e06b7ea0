/**
 * A simulated world that runs by itself, inside an ordinary program such as a test. Unlike `Simulation.run`, it lets the
 * program use promises.
 *
 * @module
 */
import { setImmediate } from "node:timers"
import { Clock, Context, Duration, Effect, Scheduler } from "effect"
import type { TestClock } from "effect/testing"
import { Timers } from "../../internal/time/Timers.ts"
import { Recorder } from "../../model/Trace.ts"
import { Events } from "./Events.ts"
import * as VirtualClock from "./VirtualClock.ts"
import { World } from "./World.ts"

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

/** Starts a world, and returns its services. It rests when nothing in it is ready or scheduled. */
export const start = (seed: number | string): Context.Context<never> => {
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
    Context.omit(Recorder, Events),
  )
}
