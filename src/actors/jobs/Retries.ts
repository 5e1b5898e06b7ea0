/**
 * Steps the Schedules of jobs as `Effect.retry` would, although each attempt may run in another process.
 *
 * A running Schedule is a closure, which cannot be stored. So a worker keeps it in memory, and the job keeps a short history. A
 * worker that lacks some steps replays them from that history. In a replay, the Effects of taps, conditions and delays do not run,
 * and each condition gives the answer that it gave then. So the earlier errors are not needed.
 *
 * Effect's Schedules know of the past only how many steps they have taken, when each part began, and the times of the latest steps.
 * The history has those. In a replay, any other step has the time of the last mark before it.
 *
 * @module
 */
import { Array as Arr, Cause, Clock, Cron, type Duration, Effect, Exit, Option, Pull, Result, Schedule } from "effect"
import { type Decision, type ScheduleCallback, withScheduleCallbacks } from "../../internal/private/effect.ts"
import { Recent } from "../../internal/Recent.ts"
import { isHuge } from "../../internal/trimmed.ts"
import { keptErrors, keptSchedules, recentSteps, turningSteps } from "./limits.ts"
import type { History, Mark } from "./Progress.ts"

type AnySchedule = Schedule.Schedule<unknown, unknown, unknown>
type Step = (nowMs: number, input: unknown) => Pull.Pull<Decision, unknown, unknown>

/** Why a job cannot have this as its `retry`, with the cure; `undefined` if it can. */
export const problemWithSchedule = (retry: unknown): string | undefined => {
  if (!Schedule.isSchedule(retry)) return "is no Schedule; write one, such as Schedule.recurs(3)"
  let problem: string | undefined
  const onFailure = (cause: Cause.Cause<unknown>) => {
    const error = Cause.squash(cause)
    if (error instanceof Cron.CronParseError) problem = `has an invalid cron expression (${error.message}); correct it`
  }
  // A Schedule that needs a service only fails here.
  const built = Schedule.toStep(retry) as Effect.Effect<unknown>
  Effect.runFork(withScheduleCallbacks(built, { onCallback: ({ run }) => run(), onFailure })).interruptUnsafe()
  return problem
}

/** Calls a callback, so that its part of the Schedule counts the step, but drops its Effect. It gets another step's error. */
const skip = ({ inner, run }: ScheduleCallback): Effect.Effect<Decision, unknown> => {
  Result.try(run)
  return inner
}

/** Runs an effect as if it were that date. */
const backdated = <A, E>(effect: Effect.Effect<A, E>, dateMs: number): Effect.Effect<A, E> =>
  Effect.clockWith((clock) => {
    let isOver = false
    // A Schedule may keep the clock of its set-up.
    const millis = () => isOver ? clock.currentTimeMillisUnsafe() : dateMs
    const nanos = () => BigInt(Math.round(millis())) * 1_000_000n
    return Effect.provideService(Effect.ensuring(effect, Effect.sync(() => isOver = true)), Clock.Clock, {
      currentTimeMillisUnsafe: millis,
      currentTimeMillis: Effect.sync(millis),
      currentTimeNanosUnsafe: nanos,
      currentTimeNanos: Effect.sync(nanos),
      monotonicTimeNanosUnsafe: () => clock.monotonicTimeNanosUnsafe(),
      monotonicTimeNanos: clock.monotonicTimeNanos,
      sleep: (duration) => clock.sleep(duration),
    })
  })

const replay = (step: Step, { atMs, refusals = [] }: Omit<Mark, "step">, error: unknown): Effect.Effect<unknown> => {
  let conditions = 0
  const onCallback = (callback: ScheduleCallback) => {
    const passed = skip(callback)
    return callback.kind === "while" && refusals.includes(conditions++) ? Cause.done() : passed
  }
  const stepped = Effect.suspend(() => step(atMs, error))
  return Effect.exit(backdated(withScheduleCallbacks(stepped, { onCallback, onFailure() {} }), atMs))
}

/** Takes a new step, and says how to replay it. */
const take = Effect.fnUntraced(function* (step: Step, at: Mark, error: unknown, taps: "run" | "skip") {
  const refusals: Array<number> = []
  let conditions = 0
  let hasPartEnded = false
  const onCallback = (callback: ScheduleCallback) => {
    if (callback.kind === "tap" && taps === "skip") return skip(callback)
    if (callback.kind !== "while") return callback.run()
    const place = conditions++
    return Effect.tapCause(callback.run(), () => Effect.sync(() => refusals.push(place)))
  }
  const stepped = Effect.suspend(() => step(at.atMs, error))
  const exit = yield* Effect.exit(withScheduleCallbacks(stepped, { onCallback, onFailure: () => hasPartEnded = true }))
  const mark: Mark = hasPartEnded || refusals.length > 0 ? { ...at, refusals } : at
  return { exit, mark }
})

type Dated = History & { readonly beganMs: number }

/** Drops one of the marks that say the same most often. A part that has ended may say so at every later step, and must not hide another. */
const withoutCommonest = (marks: ReadonlyArray<Mark>): ReadonlyArray<Mark> => {
  const groups = Map.groupBy(marks, ({ refusals }) => String(refusals))
  const commonest = groups.values().reduce((most, group) => group.length > most.length ? group : most)
  const dropped = (commonest.length > 1 ? commonest : marks).at(-1)
  return marks.filter((mark) => mark !== dropped)
}

/** A history with one more step. */
const extended = ({ beganMs, marks }: Dated, mark: Mark): Dated => {
  const [earlier, recent] = Arr.splitAt([...marks, mark], Math.max(0, marks.length + 1 - recentSteps))
  const needed = earlier.filter(({ refusals, step }) => step === 0 || refusals !== undefined)
  const kept = needed.length > 1 + turningSteps ? withoutCommonest(needed) : needed
  return { beganMs, steps: mark.step + 1, marks: [...kept, ...recent] }
}

/** A Schedule that has taken some steps. */
interface Running {
  readonly step: Step
  /** Its last step. */
  readonly mark: Mark
  readonly startMs: number
  readonly duration: Duration.Duration
}

/** The error of a step, and what the Schedule has made of it. */
type Values = Pick<Schedule.Metadata, "input" | "output">

/** What a Schedule says after a failed attempt. */
export type Verdict =
  | {
    readonly _tag: "Retry"
    readonly pause: Duration.Duration
    readonly history: History
    readonly running: Running & Values
  }
  | { readonly _tag: "GiveUp" }
  | { readonly _tag: "Broken"; readonly cause: Cause.Cause<unknown> }

const noSteps: History = { steps: 0, marks: [] }

/** The Schedules of the jobs of one name, in one process. */
export class Retries {
  /** By the ids of their jobs. */
  private readonly kept = new Recent<Running>(keptSchedules)
  private readonly values = new Recent<Values>(keptErrors)
  private readonly schedule: AnySchedule

  constructor(schedule: AnySchedule) {
    this.schedule = schedule
  }

  /** Decides about an attempt that began at this date, and has just failed. */
  readonly decide: (id: string, history: History | null, error: unknown, beganMs: number) => Effect.Effect<Verdict> =
    Effect.fnUntraced(
      { self: this },
      function* (id, stored, error, beganMs) {
        const atMs = yield* Clock.currentTimeMillis
        let history: Dated = { beganMs, ...stored ?? noSteps }
        const step = yield* this.resume(id, history, error)
        for (let left = stored?.uncounted ?? 0; left > 0; left--) {
          history = extended(history, (yield* take(step, { step: history.steps, atMs }, error, "skip")).mark)
        }
        const { exit, mark } = yield* take(step, { step: history.steps, atMs }, error, "run")
        if (Exit.isFailure(exit)) {
          return Pull.isDoneCause(exit.cause) ? { _tag: "GiveUp" } : { _tag: "Broken", cause: exit.cause }
        }
        const [output, duration] = exit.value
        const running = { step, mark, startMs: history.marks[0]?.atMs ?? atMs, input: error, output, duration }
        return { _tag: "Retry", pause: duration, history: extended(history, mark), running }
      },
    )

  /** Call it once the job has stored the history of this verdict. */
  keep(id: string, { input, output, ...running }: Running & Values): void {
    this.kept.set(id, running)
    if (!isHuge(input)) this.values.set(id, { input, output })
  }

  forget(id: string): void {
    this.kept.delete(id)
    this.values.delete(id)
  }

  /** `Schedule.CurrentMetadata` for the next attempt. Only the process that took the last step has its input and output. */
  metadataOf(id: string, history: History | null): Schedule.Metadata {
    const none = Schedule.CurrentMetadata.defaultValue()
    const [first, last] = [history?.marks[0], history?.marks.at(-1)]
    if (first === undefined || last === undefined) return none
    const running = this.kept.get(id)
    const own = running?.mark.step === last.step && running.mark.atMs === last.atMs ? running : undefined
    return {
      ...none,
      attempt: last.step + 1,
      start: first.atMs,
      now: last.atMs,
      elapsed: last.atMs - first.atMs,
      elapsedSincePrevious: last.atMs - (history?.marks.at(-2) ?? last).atMs,
      ...own && { ...this.values.get(id), duration: own.duration },
    }
  }

  /** The Schedule after the steps of a history. A process replays each of those at most once. */
  private readonly resume = Effect.fnUntraced({ self: this }, function* (id: string, history: Dated, error: unknown) {
    const { beganMs, marks, steps } = history
    // An operator's retry begins a new history.
    const known = Option.getOrUndefined(
      Option.filter(
        Option.fromUndefinedOr(this.kept.get(id)),
        ({ mark, startMs }) => startMs === marks[0]?.atMs && mark.step < steps,
      ),
    )
    this.forget(id)
    const step: Step = known?.step ?? (yield* backdated(Schedule.toStep(this.schedule), beganMs))
    const from = known === undefined ? 0 : known.mark.step + 1
    for (const [place, mark] of marks.entries()) {
      for (let at = Math.max(from, mark.step); at < (marks[place + 1]?.step ?? steps); at++) {
        yield* replay(step, at === mark.step ? mark : { atMs: Math.max(mark.atMs, known?.mark.atMs ?? 0) }, error)
      }
    }
    return step
  })
}
