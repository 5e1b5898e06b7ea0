/**
 * Keeps attempts that block from running back to back. Their times would add up, and meanwhile the process could neither renew a
 * lease nor answer a call.
 *
 * The fibers of attempts get a scheduler that holds them back for a moment after the process has stood still. It cannot
 * hold back the code within an async function. Effect lets a fiber run for a number of steps, however long they take. Here it also yields by time.
 *
 * @module
 */
import { Clock, Context, Effect, Number, Scheduler } from "effect"
import { memoize } from "effect/Function"
import { violated } from "../../internal/invariant.ts"
import { RoundRobin } from "../../internal/RoundRobin.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"

/** After the process has stood still for so long, all attempts pause for a moment. Shorter blocks add up. */
const blockedMs = 1000
const pauseMs = { minimum: 250, maximum: 2500 }

/** A timer of this length shows a block by being late. */
const probeMs = 25

/** Attempts rest after a slice, whether one has used it or several in a row. Their process then reads its sockets. */
const sliceMs = 20
const restMs = 1

/** A call needs its node several times, so the rest after a long slice must leave time for all of them. */
const restMsAfter = (usedMs: number): number => Math.min(usedMs / 8, 25)

type After = (ms: number, task: () => void) => void

/** A heavy attempt has used up a slice by itself. A light one waits only because others have used it up. */
type Weight = "light" | "heavy"

interface Waiter {
  readonly actor: string
  readonly weight: Weight
  readonly resume: () => void
}

/** The attempts that wait for a slice. Light and heavy ones get slices in turn, and within each, actors take turns. */
class Waiters {
  private readonly queues = { light: new RoundRobin<Waiter>(), heavy: new RoundRobin<Waiter>() }
  private latest: Weight = "heavy"

  get isEmpty(): boolean {
    return this.queues.light.isEmpty && this.queues.heavy.isEmpty
  }

  add(waiter: Waiter): void {
    this.queues[waiter.weight].add([waiter.actor], waiter)
  }

  /** Lets those of one weight go on, until the slice is over. */
  resumeUntil(isOver: () => boolean): void {
    const other = this.latest === "light" ? "heavy" : "light"
    if (!this.queues[other].isEmpty) this.latest = other
    const queue = this.queues[this.latest]
    do {
      const waiter = queue.next ?? violated("a timer is set, but no attempt waits")
      queue.remove([waiter.actor], waiter)
      waiter.resume()
    } while (!queue.isEmpty && !isOver())
  }
}

/** The pace of one process. */
class Pace {
  private usedMs = 0
  private pausesUntilMs = -Infinity
  /** From when the timer counts as late; `undefined` if none is set. */
  private lateFromMs: number | undefined
  /** The attempt that has run last, until the event loop has come to its timers. That ends the slice. */
  private current: object | undefined
  private sliceBeganMs = Infinity
  private restsUntilMs = -Infinity
  private readonly waiters = new Waiters()
  /** Whether a timer is set for the waiters, or has just fired. */
  private isResuming = false
  private readonly clock: Clock.Clock

  constructor(clock: Clock.Clock) {
    this.clock = clock
  }

  /** Whether attempts have used up a slice together, and have not rested yet. Many may begin or wake at the same moment. */
  get isSliceOver(): boolean {
    const nowMs = monotonicMs(this.clock)
    return nowMs - this.sliceBeganMs >= sliceMs || nowMs < this.restsUntilMs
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
    if (current === undefined) this.beginSlice(after)
    this.current = attempt
    return current === attempt
  }

  /** Queues an attempt. They go on a slice at a time, so others wait for one long step, and not for one of each. */
  rest(waiter: Waiter, after: After): void {
    this.waiters.add(waiter)
    if (!this.isResuming) this.resumeAfter(restMs, after)
  }

  private resumeAfter(delayMs: number, after: After): void {
    this.isResuming = true
    after(delayMs, () => {
      const ms = Math.max(this.waitMs(after), this.restsUntilMs - monotonicMs(this.clock))
      if (ms > 0) return this.resumeAfter(ms, after)
      this.waiters.resumeUntil(() => this.isSliceOver)
      this.isResuming = false
      if (!this.waiters.isEmpty) this.resumeAfter(restMs, after)
    })
  }

  private beginSlice(after: After): void {
    this.sliceBeganMs = monotonicMs(this.clock)
    after(restMs, () => this.endSlice())
  }

  private endSlice(): void {
    const nowMs = monotonicMs(this.clock)
    const usedMs = nowMs - this.sliceBeganMs
    if (usedMs >= sliceMs) this.restsUntilMs = nowMs + restMsAfter(usedMs)
    this.current = undefined
    this.sliceBeganMs = Infinity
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
  /** Set if it must rest before it goes on. */
  private restsAs: Weight | undefined
  /** The tasks that wait for the next slice. */
  private readonly resting = new Set<() => void>()
  private readonly actor: string
  private readonly clock: Clock.Clock
  private readonly pace: Pace
  private readonly after: After

  constructor(actor: string, clock: Clock.Clock, after: After) {
    this.actor = actor
    this.clock = clock
    this.beganMs = monotonicMs(clock)
    this.pace = paceOf(clock)
    this.after = after
  }

  /** Whether a fiber that begins or resumes must wait. */
  holdsBack(): boolean {
    this.enter()
    return this.pace.waitMs(this.after) > 0 || this.isOver() || this.pace.isSliceOver
  }

  isOver(): boolean {
    const isOver = monotonicMs(this.clock) - this.beganMs >= sliceMs
    if (isOver) this.restsAs = "heavy"
    return isOver
  }

  runWhenFree(task: () => void): void {
    if (this.pace.isSliceOver) this.restsAs ??= "light"
    if (this.restsAs !== undefined) {
      if (this.resting.add(task).size === 1) this.rest(this.restsAs)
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

  private rest(weight: Weight): void {
    this.pace.rest({ actor: this.actor, weight, resume: () => this.resume() }, this.after)
  }

  private resume(): void {
    this.restsAs = undefined
    this.pace.enter(this, this.after)
    this.beganMs = monotonicMs(this.clock)
    for (const task of this.resting) {
      task()
      this.resting.delete(task)
      if (this.isOver()) break
    }
    if (this.resting.size > 0) this.rest("heavy")
  }
}

const schedulerIn = (context: Context.Context<never>, actor: string): Scheduler.Scheduler => {
  const own = Context.get(context, Scheduler.Scheduler)
  const after: After = (ms, task) => void Effect.runForkWith(context)(Effect.sleep(Math.ceil(ms))).addObserver(task)
  const slices = new Slices(actor, Context.get(context, Clock.Clock), after)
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

/** Runs an attempt of this actor's job, and all fibers that it forks, at the pace of its process. */
export const paced = <A, R>(attempt: Effect.Effect<A, never, R>, actor: string): Effect.Effect<A, never, R> =>
  Effect.contextWith((context: Context.Context<never>) =>
    Effect.provideService(attempt, Scheduler.Scheduler, schedulerIn(context, actor))
  )
