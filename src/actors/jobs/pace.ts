/**
 * Keeps attempts that block from running back to back. Their times would add up, and the process could renew no lease meanwhile.
 *
 * The fibers of attempts get a scheduler that holds them back for a moment after the process has stood still. It cannot
 * hold back the code within an async function. Effect lets a fiber run for a number of steps, however long they take. Here it also yields by time.
 *
 * @module
 */
import { Clock, Context, Effect, Number, Scheduler } from "effect"
import { memoize } from "effect/Function"
import { violated } from "../../internal/invariant.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"

/** After the process has stood still for so long, all attempts pause for a moment. Shorter blocks add up. */
const blockedMs = 1000
const pauseMs = { minimum: 250, maximum: 2500 }

/** A timer of this length shows a block by being late. */
const probeMs = 25

/** An attempt that has run for a slice rests, so that its process reads its sockets. */
const sliceMs = 20
const restMs = 1

type After = (ms: number, task: () => void) => void

/** The pace of one process. */
class Pace {
  private usedMs = 0
  private pausesUntilMs = -Infinity
  /** From when the timer counts as late; `undefined` if none is set. */
  private lateFromMs: number | undefined
  /** The attempt that has run last, until the event loop has come to its timers. */
  private current: object | undefined
  /** The attempts that have used up a slice. The first one has a timer, or is running. */
  private readonly resting: Array<() => void> = []
  private readonly clock: Clock.Clock

  constructor(clock: Clock.Clock) {
    this.clock = clock
  }

  /** How long a fiber must wait before it goes on. If it need not, the time that it then blocks is counted. */
  waitMs(after: After): number {
    const nowMs = this.count()
    if (nowMs < this.pausesUntilMs) return this.pausesUntilMs - nowMs
    if (this.lateFromMs !== undefined) return 0
    this.lateFromMs = nowMs + probeMs
    after(probeMs, () => {
      this.count()
      this.lateFromMs = undefined
    })
    return 0
  }

  /** Notes that an attempt runs. Returns whether it merely goes on, with neither timers nor another attempt in between. */
  enter(attempt: object, after: After): boolean {
    const { current } = this
    if (current === undefined) after(restMs, () => this.current = undefined)
    this.current = attempt
    return current === attempt
  }

  /** Queues an attempt that has used up its slice. They go on one at a time, so others wait for one step, and not for one of each. */
  rest(resume: () => void, after: After): void {
    if (this.resting.push(resume) === 1) this.resumeNext(restMs, after)
  }

  private resumeNext(delayMs: number, after: After): void {
    after(delayMs, () => {
      const ms = this.waitMs(after)
      if (ms > 0) return this.resumeNext(ms, after)
      const resume = this.resting[0] ?? violated("a timer is set, but no attempt rests")
      resume()
      this.resting.shift()
      if (this.resting.length > 0) this.resumeNext(restMs, after)
    })
  }

  /** Counts the block that has just ended, if any. Returns the time. */
  private count(): number {
    const nowMs = monotonicMs(this.clock)
    const ms = nowMs - (this.lateFromMs ?? nowMs)
    if (ms < probeMs) return nowMs
    this.lateFromMs = nowMs
    this.usedMs += ms
    if (this.usedMs < blockedMs) return nowMs
    this.usedMs = 0
    // After a long block, the process may have to connect again.
    this.pausesUntilMs = nowMs + Number.clamp(ms / 4, pauseMs)
    return nowMs
  }
}

/** A simulated process has a clock of its own. */
const paceOf = memoize((clock: Clock.Clock) => new Pace(clock))

/** The slices of one attempt. All its fibers share them, so forking a fiber for each step gains no time. */
class Slices {
  private beganMs: number
  private needsRest = false
  /** The tasks that wait for the next slice. */
  private readonly resting = new Set<() => void>()
  private readonly clock: Clock.Clock
  private readonly pace: Pace
  private readonly after: After

  constructor(clock: Clock.Clock, after: After) {
    this.clock = clock
    this.beganMs = monotonicMs(clock)
    this.pace = paceOf(clock)
    this.after = after
  }

  /** Whether a fiber that begins or resumes must wait. */
  holdsBack(): boolean {
    this.enter()
    return this.pace.waitMs(this.after) > 0 || this.isOver()
  }

  isOver(): boolean {
    const isOver = monotonicMs(this.clock) - this.beganMs >= sliceMs
    this.needsRest ||= isOver
    return isOver
  }

  runWhenFree(task: () => void): void {
    if (this.needsRest) {
      if (this.resting.add(task).size === 1) this.rest()
      return
    }
    const ms = this.pace.waitMs(this.after)
    if (ms > 0) return this.after(ms, () => this.runWhenFree(task))
    // Effect does not ask before a fiber goes on that the scheduler has made yield.
    this.enter()
    task()
  }

  /** The time for which an attempt has waited is no part of its slice. */
  private enter(): void {
    if (!this.pace.enter(this, this.after)) this.beganMs = monotonicMs(this.clock)
  }

  private rest(): void {
    this.pace.rest(() => this.resume(), this.after)
  }

  private resume(): void {
    this.needsRest = false
    this.pace.enter(this, this.after)
    this.beganMs = monotonicMs(this.clock)
    for (const task of this.resting) {
      task()
      this.resting.delete(task)
      if (this.isOver()) break
    }
    if (this.resting.size > 0) this.rest()
  }
}

const schedulerIn = (context: Context.Context<never>): Scheduler.Scheduler => {
  const own = Context.get(context, Scheduler.Scheduler)
  const after: After = (ms, task) => void Effect.runForkWith(context)(Effect.sleep(Math.ceil(ms))).addObserver(task)
  const slices = new Slices(Context.get(context, Clock.Clock), after)
  return {
    executionMode: own.executionMode,
    // The first operation is the one with which a fiber begins or resumes.
    shouldYield: (fiber) =>
      (fiber.currentOpCount === 1 ? slices.holdsBack() : slices.isOver()) || own.shouldYield(fiber),
    makeDispatcher: () => {
      const dispatcher = own.makeDispatcher()
      return {
        // A task may be scheduled twice, so each gets a function of its own.
        scheduleTask: (task, priority) => dispatcher.scheduleTask(() => slices.runWhenFree(() => task()), priority),
        flush: () => dispatcher.flush(),
      }
    },
  }
}

/** Runs an attempt, and all fibers that it forks, at the pace of its process. */
export const paced = <A, R>(attempt: Effect.Effect<A, never, R>): Effect.Effect<A, never, R> =>
  Effect.contextWith((context: Context.Context<never>) =>
    Effect.provideService(attempt, Scheduler.Scheduler, schedulerIn(context))
  )
