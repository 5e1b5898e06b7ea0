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
  /** The fibers that have used up a slice. The first one has a timer, or is running. */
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

  /** Queues a fiber that has used up its slice. They go on one at a time, so others wait for one step, and not for one of each. */
  rest(resume: () => void, after: After): void {
    if (this.resting.push(resume) === 1) this.resumeNext(restMs, after)
  }

  private resumeNext(delayMs: number, after: After): void {
    after(delayMs, () => {
      const ms = this.waitMs(after)
      if (ms > 0) return this.resumeNext(ms, after)
      const resume = this.resting[0] ?? violated("a timer is set, but no fiber rests")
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

const schedulerIn = (context: Context.Context<never>): Scheduler.Scheduler => {
  const own = Context.get(context, Scheduler.Scheduler)
  const clock = Context.get(context, Clock.Clock)
  const pace = paceOf(clock)
  const after: After = (ms, task) => void Effect.runForkWith(context)(Effect.sleep(Math.ceil(ms))).addObserver(task)
  let resumedMs = monotonicMs(clock)
  let needsRest = false
  const waitMs = (): number => {
    resumedMs = monotonicMs(clock)
    return pace.waitMs(after)
  }
  const isSliceOver = (): boolean => needsRest ||= monotonicMs(clock) - resumedMs >= sliceMs
  const whenFree = (task: () => void) => (): void => {
    if (needsRest) {
      needsRest = false
      return pace.rest(whenFree(task), after)
    }
    const ms = waitMs()
    if (ms > 0) after(ms, whenFree(task))
    else task()
  }
  return {
    executionMode: own.executionMode,
    // The first operation is the one with which a fiber begins or resumes.
    shouldYield: (fiber) => (fiber.currentOpCount === 1 ? waitMs() > 0 : isSliceOver()) || own.shouldYield(fiber),
    makeDispatcher: () => {
      const dispatcher = own.makeDispatcher()
      return {
        scheduleTask: (task, priority) => dispatcher.scheduleTask(whenFree(task), priority),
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
