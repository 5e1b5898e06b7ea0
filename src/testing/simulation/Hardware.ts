/**
 * The simulated hardware that a node runs on: its own clocks and disk, and a processor that can be busy or paused.
 *
 * @module
 */
import { Clock, Context, type Duration, Effect, type Fiber, Number, Random, Scheduler } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { Timers } from "../../internal/time/Timers.ts"
import { edgesOf } from "../faults/skew.ts"
import { ActiveSet } from "./ActiveSet.ts"
import { Disk } from "./Disk.ts"
import { OwnProcessor, Processor, type Surroundings } from "./Processor.ts"
import * as VirtualClock from "./VirtualClock.ts"

interface Timer {
  /** By the node's own clock. */
  readonly dueMs: number
  readonly callback: () => void
  cancel: () => void
}

/** The clocks of a node. Its timers fire when its own clock says so, whatever its rate was meanwhile. */
class HardwareClock implements Timers {
  readonly #trueMs: () => number
  readonly #timers: Timers
  readonly #pending = new Set<Timer>()
  readonly #rates = new ActiveSet<number>((rates) => this.#setRate(Number.multiplyAll(rates)))
  readonly #jumps = new ActiveSet<number>((jumps) => this.#offMs = Number.sumAll(jumps))
  #rate = 1
  #offMs = 0
  /** When the rate last changed, in true time and by this clock, and how far the wall clock had drifted by then. */
  #since = { trueMs: 0, ownMs: 0, driftedMs: 0 }
  /** Cuts an error of the wall clock down to its bound, if it has one. */
  #within: ((errorMs: number) => number) | undefined

  /** `trueMs` returns the true time, which no fault affects. */
  constructor(trueMs: () => number, timers: Timers) {
    this.#trueMs = trueMs
    this.#timers = timers
  }

  /** Milliseconds, with fractions, on the monotonic clock. */
  get monotonicMs(): number {
    const { ownMs, trueMs } = this.#since
    return ownMs + (this.#trueMs() - trueMs) * this.#rate
  }

  /** Milliseconds, with fractions, on the wall clock. Never negative. */
  get wallMs(): number {
    if (this.#within === undefined) return Math.max(0, this.monotonicMs + this.#offMs)
    // In whole milliseconds, so that no rounding can take a reading beyond the bound.
    return Math.max(0, Math.floor(this.#trueMs()) + this.#within(Math.round(this.#driftedMs + this.#offMs)))
  }

  /** From now on, keeps the wall clock within half this skew of true time, as a time service would. */
  bound(skewMs: number): void {
    this.#within = Number.clamp(edgesOf(skewMs))
  }

  get #driftedMs(): number {
    const ms = this.#since.driftedMs + (this.#trueMs() - this.#since.trueMs) * (this.#rate - 1)
    return this.#within?.(ms) ?? ms
  }

  /** Multiplies the rate of both clocks: 2 is twice as fast as true time. Returns a function that ends the drift. */
  drift(rate: number): () => void {
    return this.#rates.begin(rate)
  }

  /** Sets the wall clock forward, or back if `ms` is negative. Returns a function that ends the jump. */
  jump(ms: number): () => void {
    return this.#jumps.begin(ms)
  }

  after(delayMs: number, callback: () => void): () => void {
    const timer: Timer = { dueMs: this.monotonicMs + delayMs, callback, cancel: () => {} }
    this.#pending.add(timer)
    this.#arm(timer, delayMs)
    return () => {
      this.#pending.delete(timer)
      timer.cancel()
    }
  }

  #arm(timer: Timer, delayMs: number): void {
    timer.cancel = this.#timers.after(delayMs / this.#rate, () => {
      this.#pending.delete(timer)
      timer.callback()
    })
  }

  #setRate(rate: number): void {
    this.#since = { trueMs: this.#trueMs(), ownMs: this.monotonicMs, driftedMs: this.#driftedMs }
    this.#rate = rate
    for (const timer of this.#pending) {
      timer.cancel()
      this.#arm(timer, Math.max(0, timer.dueMs - this.#since.ownMs))
    }
  }
}

type Task = () => void

/**
 * The gate between a running node and its simulated world. It is shut while the node is paused or its processor is busy,
 * and then nothing on the node runs.
 *
 * It schedules the node's fibers, on top of the world's scheduler. While the gate is shut, it keeps ready tasks,
 * incoming messages and expired timers, and releases them all when it opens. A fiber that runs when the gate shuts
 * continues until it would wait.
 */
export class Gate implements Scheduler.Scheduler, Scheduler.SchedulerDispatcher {
  readonly executionMode: "sync" | "async"
  readonly processor: Processor
  readonly #scheduler: Scheduler.Scheduler
  readonly #dispatcher: Scheduler.SchedulerDispatcher
  /** Whether the node has crashed. Its finalizers still run, and must reach nothing. */
  hasCrashed = false
  #isPaused = false
  #tasks: Array<readonly [task: Task, priority: number]> = []
  #arrived: Array<Task> = []
  #expired: Array<Task> = []

  constructor(scheduler: Scheduler.Scheduler, world: Surroundings) {
    this.executionMode = scheduler.executionMode
    this.processor = new Processor(world, () => this.#release())
    this.#scheduler = scheduler
    this.#dispatcher = scheduler.makeDispatcher()
  }

  get isShut(): boolean {
    return this.#isPaused || this.processor.isBusy
  }

  /** Delivers a message, now or when the gate opens. Waiting messages keep their order. */
  arrive(deliver: Task): void {
    if (this.isShut) this.#arrived.push(deliver)
    else this.processor.run(deliver)
  }

  /** Runs a timer's callback, now or when the gate opens. Waiting callbacks keep their order. */
  ring(callback: Task): void {
    if (this.isShut) this.#expired.push(callback)
    else this.processor.run(callback)
  }

  shut(): void {
    this.#isPaused = true
  }

  open(): void {
    if (!this.#isPaused) return
    this.#isPaused = false
    this.#release()
  }

  /** Opens for good, so that the remaining fibers of the node can finish. */
  crash(): void {
    const wasShut = this.isShut
    this.hasCrashed = true
    this.#isPaused = false
    this.processor.crash()
    if (wasShut) this.#release()
  }

  #release(): void {
    if (this.isShut) return
    const [tasks, arrived, expired] = [this.#tasks, this.#arrived, this.#expired]
    this.#tasks = []
    this.#arrived = []
    this.#expired = []
    for (const [task, priority] of tasks) this.scheduleTask(task, priority)
    // The seed decides whether the node first notices the messages or the passage of time, as with all ready tasks.
    this.#dispatcher.scheduleTask(() => arrived.forEach((deliver) => this.#start(deliver, this.#arrived)), 0)
    this.#dispatcher.scheduleTask(() => expired.forEach((callback) => this.#start(callback, this.#expired)), 0)
  }

  /** As in one turn of an event loop, all that was ready gets its turn, even after another task has taken time. */
  #start(task: Task, waiting: Array<Task>): void {
    if (this.#isPaused || this.processor.hangs) waiting.push(task)
    else this.processor.run(task)
  }

  scheduleTask(task: Task, priority: number): void {
    if (this.isShut) this.#tasks.push([task, priority])
    else this.#dispatcher.scheduleTask(() => this.#runTask(task, priority), priority)
  }

  #runTask(task: Task, priority: number): void {
    if (this.processor.hangs) this.#tasks.push([task, priority])
    else this.processor.run(task)
  }

  flush(): void {
    this.#dispatcher.flush()
  }

  makeDispatcher(): Scheduler.SchedulerDispatcher {
    return this
  }

  /** Does not interrupt a fiber that runs when the gate shuts: an effect that ends it would wait for ever. */
  shouldYield(fiber: Fiber.Fiber<unknown, unknown>): boolean {
    return !this.isShut && this.#scheduler.shouldYield(fiber)
  }
}

/** The hardware of one node. It outlives the node's crashes. */
export interface Hardware {
  readonly clock: HardwareClock
  readonly disk: Disk
  /** New hardware of the same make, with an empty disk and no faults. */
  readonly another: () => Hardware
  /** Pauses the node. Returns a function that ends this pause; the node then continues where it stopped. */
  readonly pause: () => () => void
  /** Ends all pauses, and lets a processor that hangs go on. */
  readonly resume: () => void
  /** Opens a gate for a node that starts now. The previous life must have ended. */
  readonly openLife: () => Gate
  /** Ends a life: its remaining fibers can finish, even while the hardware is paused. */
  readonly endLife: (gate: Gate) => void
  /** The scheduler, clock and timers for a life behind this gate. */
  readonly surroundings: (gate: Gate) => Context.Context<never>
  /** A clock that shows true time, for the disk operations of a life. */
  readonly diskClock: (gate: Gate) => Clock.Clock
}

/** What hardware takes from its world. */
interface Parts {
  readonly world: Clock.Clock
  readonly timers: Timers
  readonly scheduler: Scheduler.Scheduler
  readonly random: Random.Random
  readonly syncTime: Duration.Input
}

const assemble = (parts: Parts): Hardware => {
  const { random, scheduler, syncTime, timers, world } = parts
  const trueMs = () => monotonicMs(world)
  let life: Gate | undefined
  const clock = new HardwareClock(() => life?.processor.nowMs ?? trueMs(), {
    after: (delayMs, callback) => timers.after(delayMs + (life?.processor.aheadMs ?? 0), callback),
  })
  const pauses = new ActiveSet<true>((all) => all.length > 0 ? life?.shut() : life?.open())

  return {
    clock,
    disk: new Disk(syncTime, random),
    another: () => assemble(parts),
    pause: () => pauses.begin(true),
    resume: () => {
      pauses.endAll()
      life?.processor.release()
    },
    openLife: () => {
      life = new Gate(scheduler, { worldMs: trueMs, after: timers.after })
      if (pauses.isAny) life.shut()
      return life
    },
    endLife: (gate) => {
      if (life === gate) life = undefined
      gate.crash()
    },
    surroundings: (gate) => {
      const own = VirtualClock.make({
        monotonicMs: () => {
          gate.processor.settle()
          return clock.monotonicMs
        },
        wallMs: () => clock.wallMs,
        readyAfter: (delayMs, task) => clock.after(delayMs, () => gate.scheduleTask(task, 0)),
      })
      return Context.make(Scheduler.Scheduler, gate).pipe(
        Context.add(Clock.Clock, own),
        Context.add(OwnProcessor, gate.processor),
        Context.add(Timers, { after: (delayMs, callback) => clock.after(delayMs, () => gate.ring(callback)) }),
      )
    },
    diskClock: (gate) =>
      VirtualClock.make({
        monotonicMs: trueMs,
        wallMs: trueMs,
        readyAfter: (delayMs, task) => timers.after(delayMs, () => gate.scheduleTask(task, 0)),
      }),
  }
}

/** Makes hardware in the current simulated world. */
export const makeHardware: (syncTime: Duration.Input) => Effect.Effect<Hardware> = Effect.fnUntraced(
  function* (syncTime) {
    const [world, timers, scheduler] = [yield* Clock.Clock, yield* Timers, yield* Scheduler.Scheduler]
    return assemble({ world, timers, scheduler, random: yield* Random.Random, syncTime })
  },
)
