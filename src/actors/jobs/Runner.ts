/**
 * Runs the attempts at the jobs of one name in one process, and reports how each has ended.
 *
 * @module
 */
import {
  Cause,
  Clock,
  Duration,
  Effect,
  Exit,
  Fiber,
  FiberSet,
  type Latch,
  Number as Num,
  Option,
  Result,
  Schedule,
  Scope,
} from "effect"
import { logSafely } from "../../internal/logging.ts"
import { messageOf, unprintable } from "../../internal/messageOf.ts"
import { limitStalls } from "../../internal/time/stalls.ts"
import { Timers } from "../../internal/time/Timers.ts"
import { trimmed } from "../../internal/trimmed.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { withOwnLiveQueries } from "../../replicated/client/siblings.ts"
import { bytesPerMs } from "../../replicated/machine/codec/StepLimits.ts"
import { shortenDefect } from "../../replicated/machine/run/longDefects.ts"
import { defaultTimeLimitMs } from "../../replicated/machine/service/annotations.ts"
import { toMs } from "../../services/stores/rows.ts"
import { hasTooLarge } from "../../services/tooLarge.ts"
import { HostCommand } from "../../services/workers.ts"
import { keptError } from "../keptError.ts"
import type { Waiting as WaitingPayload } from "../PayloadMigrations.ts"
import { readPayload } from "../unreadable.ts"
import { asText, failure } from "./failures.ts"
import { Intake } from "./Intake.ts"
import type { Lease } from "./Lease.ts"
import { leaseMs, maxWorkerStallMs } from "./limits.ts"
import { paced } from "./pace.ts"
import type { Claimed, Outcome } from "./procedures.ts"
import type { Ending } from "./Progress.ts"
import { reasonOf } from "./reasonOf.ts"
import { endingOf } from "./results.ts"
import { Retries, type Verdict } from "./Retries.ts"
import { catchStraysOfJobs, containing, hasCalledExit } from "./strays.ts"
import { Trials } from "./Trials.ts"
import { isWaiter, pauseMsAfter, Waiting } from "./Waiting.ts"
import type { Work } from "./Work.ts"

/** How long a worker that stops tries to report. A node waits a little longer for it. */
const partingMs = 2500

/** A Schedule may take as long to decide as an attempt may run, or this long. */
const minDecisionTime = Duration.minutes(1)

const noEffect =
  'its "run" returned no Effect; write it with Effect.fn and without async, and wrap promises in Effect.tryPromise'

const cancelledElsewhere =
  "its workflow was cancelled, maybe by an earlier job; to start a new execution, give it another idempotency key"

const expired = "an attempt was interrupted, because its worker could not renew its lease"

/** An attempt may take as long to stop as it may run, or this long. */
const minStopTime = Duration.seconds(10)

const unstoppable =
  "an attempt cannot be interrupted, and is left running; look for an uninterruptible Effect that hangs"

/** Waits only so long for an effect to stop. One that hangs would keep its place among the workers for ever. */
const abandonedAfter =
  (duration: Duration.Duration, lease: Lease) => <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
    Effect.acquireUseRelease(
      Effect.forkDetach(Effect.interruptible(effect), { startImmediately: true }),
      Fiber.join,
      (fiber) =>
        fiber.pollUnsafe() !== undefined
          ? Effect.void
          : Effect.timeoutOrElse(Effect.interruptible(Effect.raceFirst(Fiber.interrupt(fiber), lease.prolong)), {
            duration,
            orElse: () => Effect.logError(unstoppable),
          }),
    )

const blocked =
  "ends, because it has stood still for too long while a job ran, or after one; look for an endless loop in " +
  'the jobs that "synod queues list" shows with a lost attempt, or behind a forgotten await. Lower "concurrency" if jobs block'

/** A node may stand still for so long at most. */
const maxNodeStallMs = 60_000

/** An attempt that blocks cannot be interrupted. A node has more to lose than a worker, so it waits for its timeout. */
export const stallMsOfNode = (timeout: Duration.Duration): number =>
  Num.clamp(Duration.toMillis(timeout), { minimum: leaseMs, maximum: maxNodeStallMs })

const limitBlocking = ({ timeout }: Work): Effect.Effect<void, never, Scope.Scope> =>
  Effect.flatMap(HostCommand, (command) => {
    if (command === undefined) return Effect.void
    return limitStalls(command === "work" ? maxWorkerStallMs : stallMsOfNode(timeout), blocked)
  })

/** A promise that an attempt has not awaited may block at any later time. */
const limitLateBlocking: Effect.Effect<void, never, Scope.Scope> = Effect.flatMap(HostCommand, (command) => {
  if (command === undefined) return Effect.void
  return limitStalls(command === "work" ? maxWorkerStallMs : maxNodeStallMs, blocked, "fallback")
})

/** The job keeps only the message of a defect, so its stack goes into the log. */
const logDefect = (cause: Cause.Cause<unknown>): Effect.Effect<void> =>
  Effect.catchDefect(
    Effect.suspend(() =>
      logSafely(Effect.logError("a job has died", Cause.die(shortenDefect(trimmed(Cause.squash(cause))))))
    ),
    () => Effect.logError(`a job has died, and ${unprintable}`),
  )

/** A Schedule may retry for ever, so the log shows attempts 10, 100, 1000 and so on. */
const isWorthWarning = (attempt: number): boolean => attempt > 1 && Number.isInteger(Math.log10(attempt))

/** Decodes the payload of a job, or says why it cannot. Its migrations have the limits that they have at a node. */
const payloadOf = ({ migrations, payloads }: Work, waiting: WaitingPayload) =>
  Timers.useSync(({ within }): Result.Result<unknown, string> => {
    const read = () => readPayload(payloads(), migrations, waiting)
    if (within === undefined || waiting.version === migrations.stamp.version) return read()
    const limitMs = defaultTimeLimitMs + Math.ceil(waiting.payload.length / bytesPerMs)
    const overrun = `the migrations of its payload were stopped after ${limitMs} ms; look for an endless loop`
    return Option.getOrElse(within(limitMs, read), () => Result.fail(overrun))
  })

/** How an attempt has ended. A retry comes with its running Schedule. */
type Conclusion =
  | Exclude<Outcome, { readonly _tag: "Failed" }>
  | Extract<Verdict, { readonly _tag: "Retry" }> & { readonly error: string }

const ended = (ending: Ending): Extract<Outcome, { readonly _tag: "Ended" }> => ({ _tag: "Ended", ending })

const notBegun: Conclusion = { _tag: "Declined", fault: null }

/** The place of an attempt among the workers. */
export interface Place {
  /** Called when the attempt only waits. After that, `displaced` may open, and ends it. */
  readonly onWaiting: () => void
  readonly displaced: Latch.Latch
  /** Called right before its end is reported. It learns whether that ends the job. */
  readonly onEnd: (isLast: boolean) => void
}

export class Runner {
  readonly work: Work
  readonly trials: Trials
  readonly intake: Intake = new Intake()
  /** Whether it has met a job that the nodes can read, and it cannot. */
  isOutdated = false
  private readonly retries: Retries
  private readonly attempts: FiberSet.FiberSet<void, never>
  /** Limits stalls from the first attempt on. */
  private readonly watch: Effect.Effect<void>
  /** The client of the attempts. Their live queries must not delay those of workers, or of other jobs. */
  private readonly client: ReplicatedClient["Service"]

  /** When the scope closes, the attempts are interrupted, and their jobs are free for other workers at once. */
  static readonly make: (work: Work) => Effect.Effect<Runner, never, ReplicatedClient | Scope.Scope> = Effect
    .fnUntraced(function* (work) {
      yield* catchStraysOfJobs
      // This starts the watching thread now. Starting it with the first attempt would hold up calls.
      yield* Effect.scoped(limitBlocking(work))
      const watch = yield* Effect.cached(Scope.provide(limitLateBlocking, yield* Effect.scope))
      const client = yield* withOwnLiveQueries(yield* ReplicatedClient)
      return new Runner(work, yield* Trials.ofProcess, yield* FiberSet.make<void, never>(), watch, client)
    })

  private constructor(
    work: Work,
    trials: Trials,
    attempts: Runner["attempts"],
    watch: Effect.Effect<void>,
    client: Runner["client"],
  ) {
    this.client = client
    this.watch = watch
    this.work = work
    this.trials = trials
    this.retries = new Retries(work.retry)
    this.attempts = attempts
  }

  /** Begins an attempt. */
  start(
    job: Claimed,
    lease: Lease,
    isTrial: boolean,
    place: Place,
  ): Effect.Effect<Fiber.Fiber<void>, never, ReplicatedClient> {
    const attempt = this.trials.run(this.perform(job, lease, place), isTrial ? lease.acquit : undefined)
    const { entry: [actor], id } = job.held
    const started = FiberSet.run(this.attempts, Effect.annotateLogs(attempt, { job: this.work.name, id, actor }))
    return Effect.map(Effect.andThen(Effect.uninterruptible(this.watch), started), (fiber) => {
      this.intake.began()
      fiber.addObserver(() => this.intake.ended())
      return fiber
    })
  }

  private perform(job: Claimed, lease: Lease, { displaced, onEnd, onWaiting }: Place) {
    let conclusion: Conclusion = { _tag: "Interrupted" }
    const report = Effect.suspend(() => this.report(job, lease, conclusion))
    const waiting: Waiting = {
      hasWaited: job.hasWaited === true,
      isCancelled: job.cancellation !== undefined,
      identify: (id) => job.workId === undefined ? Effect.as(lease.identify(id), id) : Effect.succeed(job.workId),
      begin: Effect.sync(() => {
        conclusion = { _tag: "Waits", pauseMs: 0 }
        onWaiting()
      }),
    }
    const attempt = Effect.provideService(paced(this.begin(job, lease), job.held.entry[0]), Waiting, waiting)
    const displacement = Effect.as<Conclusion>({ _tag: "Waits", pauseMs: pauseMsAfter(job.attempt) })(displaced.await)
    return Effect.gen({ self: this }, function* () {
      const result = lease.leftMs <= 0
        ? notBegun
        : yield* Effect.raceAllFirst([attempt, lease.keep(this.intake), displacement])
      if (typeof result !== "string") conclusion = result
      onEnd(conclusion._tag === "Ended")
      // An attempt without a lease counts as lost. Otherwise one that blocks its process would run again for ever.
      yield* result === "expired" ? Effect.logWarning(expired) : Effect.raceFirst(report, lease.prolong)
    }).pipe(Effect.onInterrupt(() => Effect.ignore(Effect.timeout(Effect.interruptible(report), partingMs))))
  }

  private begin(job: Claimed, lease: Lease): Effect.Effect<Conclusion, never, ReplicatedClient> {
    if (typeof job.payload === "string") return this.conclude(job, lease, job.payload)
    return Effect.matchCauseEffect(lease.readPayload(job.payload), {
      onSuccess: (json) => Option.isSome(json) ? this.conclude(job, lease, json.value) : Effect.succeed(notBegun),
      onFailure: (cause) =>
        Effect.succeed<Conclusion>({ _tag: "Declined", fault: `a worker cannot get its payload: ${reasonOf(cause)}` }),
    })
  }

  private conclude(job: Claimed, lease: Lease, json: string): Effect.Effect<Conclusion, never, ReplicatedClient> {
    const decided = Effect.gen({ self: this }, function* () {
      const beganMs = yield* Clock.currentTimeMillis
      const payload = yield* payloadOf(this.work, { payload: json, version: job.version })
      if (Result.isFailure(payload)) return yield* this.decline(payload.failure)
      return yield* this.judge(job, lease, yield* this.attempt(job, lease, payload.success), beganMs)
    })
    const contained = Effect.provideService(containing(decided), ReplicatedClient, this.client)
    const guarded = Effect.scoped(Effect.andThen(limitBlocking(this.work), contained))
    return Effect.catchCause(guarded, (cause) => Effect.succeed(ended(failure(reasonOf(cause)))))
  }

  private decline(fault: string): Effect.Effect<Conclusion> {
    const warning = `this worker cannot read a job; run a version that can, here and on the nodes: ${fault}`
    const warn = this.isOutdated ? Effect.void : Effect.logWarning(keptError(warning))
    this.isOutdated = true
    return Effect.as(warn, { _tag: "Declined", fault: `in a worker, ${fault}` })
  }

  private attempt({ attempt, held: { id }, history }: Claimed, lease: Lease, payload: unknown) {
    const { run, timeout } = this.work
    const tooLong = () => `an attempt took over ${Duration.format(timeout)}, which is the job's option "timeout"`
    return Effect.suspend(() => {
      const running = run(payload, { id, attempt })
      return Effect.isEffect(running) ? running : Effect.die(new Error(noEffect))
    }).pipe(
      Effect.scoped,
      abandonedAfter(Duration.max(timeout, minStopTime), lease),
      Effect.timeoutOrElse({ duration: timeout, orElse: () => Effect.fail(new Cause.TimeoutError(tooLong())) }),
      Effect.provideService(Schedule.CurrentMetadata, this.retries.metadataOf(id, history)),
      Effect.exit,
    )
  }

  private judge(
    job: Claimed,
    lease: Lease,
    exit: Exit.Exit<unknown, unknown>,
    beganMs: number,
  ): Effect.Effect<Conclusion> {
    if (Exit.isSuccess(exit)) return Effect.map(endingOf(this.work, job.held, Result.succeed(exit.value), null), ended)
    // It has a loss, as if its process had ended.
    if (hasCalledExit(exit.cause)) return Effect.as(logDefect(exit.cause), { _tag: "Exited" })
    const error = reasonOf(exit.cause)
    const failed = Cause.findErrorOption(exit.cause)
    if (Option.isSome(failed) && this.work.isAnswer(failed.value)) {
      return Effect.map(endingOf(this.work, job.held, Result.fail(failed.value), error), ended)
    }
    if (job.cancellation !== undefined) return Effect.succeed(ended(job.cancellation))
    if (isWaiter(this.work) && Cause.hasInterruptsOnly(exit.cause)) {
      return Effect.succeed(ended(failure(cancelledElsewhere, "Cancelled")))
    }
    // As with `Effect.retry`, only errors are retried, and no defects.
    if (Option.isNone(failed) || Cause.hasDies(exit.cause)) {
      const reason = isWaiter(this.work) && hasTooLarge(exit.cause) ? "TooLarge" : undefined
      return Effect.as(logDefect(exit.cause), ended(failure(error, reason)))
    }
    const broken = (problem: string) => ended(failure(`its "retry" ${problem}, after this error: ${error}`))
    const verdict = this.retries.decide(job.held.id, job.history, failed.value, beganMs).pipe(
      abandonedAfter(minStopTime, lease),
    )
    return Effect.map(Effect.timeoutOption(verdict, Duration.max(this.work.timeout, minDecisionTime)), (found) => {
      if (Option.isNone(found)) return broken("took too long to decide")
      const { value: verdict } = found
      if (verdict._tag === "Broken") return broken(`has failed with ${reasonOf(verdict.cause)}`)
      return verdict._tag === "Retry" ? { ...verdict, error } : ended(failure(error))
    })
  }

  private report({ attempt, held: { id } }: Claimed, lease: Lease, conclusion: Conclusion): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      if (conclusion._tag === "Retry") {
        const { error, history, pause, running } = conclusion
        const pauseMs = toMs(pause)
        if (isWorthWarning(attempt)) yield* Effect.logWarning(`attempt ${attempt} has failed, and is retried: ${error}`)
        if (yield* lease.report({ _tag: "Failed", error, history, pauseMs })) this.retries.keep(id, running)
      } else if (conclusion._tag === "Ended") {
        this.retries.forget(id)
        const refusal = (problem: string): Outcome => ended(failure(`its result was refused: ${problem}`))
        yield* lease.report(conclusion).pipe(
          Effect.catchDefect((defect) => lease.report(ended(asText(conclusion.ending, messageOf(defect))))),
          Effect.catchTag("Rejected", ({ problem }) => lease.report(refusal(problem))),
          Effect.catchDefect((defect) => lease.report(refusal(messageOf(defect)))),
        )
      } else yield* lease.report(conclusion)
    }).pipe(
      Effect.catchCause((cause) => Effect.logWarning(`the end of an attempt was not confirmed: ${reasonOf(cause)}`)),
    )
  }
}
