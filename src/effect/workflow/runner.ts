/**
 * The engine's options and its runner, which takes the executions that are ready and runs them in this process.
 *
 * @module
 */
import {
  Array as Arr,
  Cause,
  type Duration,
  Effect,
  Exit,
  Fiber,
  FiberSet,
  Formatter,
  type Latch,
  Schedule,
  type Scope,
  Tracer,
} from "effect"
import { Workflow, type WorkflowEngine } from "effect/workflow"
import { escape } from "../../internal/escape.ts"
import { logSafely } from "../../internal/logging.ts"
import type { ReplicatedClient } from "../../replicated/mod.ts"
import { defaultRetentionMs } from "../../services/limits.ts"
import { leaseMsOf, msOf } from "../../services/stores/rows.ts"
import { signal } from "../../services/stores/workflow/Execution.ts"
import { endings } from "../../services/stores/workflow/operators.ts"
import { type Assignment, type News, RunLost, type Wanted } from "../../services/stores/workflow/procedures.ts"
import { Workflows, type WorkflowsClient } from "../../services/stores/workflow/service.ts"
import { keepRenewing, retryThroughOutage, untilClosed } from "../calls.ts"
import { defaultConcurrency, minRetentionMs } from "../limits.ts"
import * as Signals from "../Signals.ts"
import * as Json from "./json.ts"
import { Lease, Run } from "./Run.ts"

/** The options of the engine. Where Effect Cluster has such a setting, the default is the same. */
export interface SharedOptions {
  /**
   * How long an execution stays with a runner that has fallen silent. If a process stalls for longer, another one may repeat
   * its unfinished activities. Default: 35 seconds.
   */
  readonly lease?: Duration.Input
  /**
   * How long the group keeps a result, at least a minute. After that, the same idempotency key starts a new execution. A lower
   * value also applies to the results that are kept already. Default: 30 days.
   */
  readonly retention?: Duration.Input
  /**
   * The most executions of each workflow that this process runs at once. A parent that waits makes room for children.
   * Default: 10,000.
   */
  readonly concurrency?: number
  /** How long a runner that stops waits for its activities to finish. Default: 15 seconds. */
  readonly terminationTimeout?: Duration.Input
}

/** What all workflows of an engine share. */
export interface Shared {
  readonly group: WorkflowsClient
  readonly signals: Signals.Signals
  readonly leaseMs: number
  readonly keptMs: number
  readonly concurrency: number
  readonly terminationMs: number
}

export const makeShared = Effect.fnUntraced(
  function* (options: SharedOptions): Effect.fn.Return<Shared, never, ReplicatedClient | Scope.Scope> {
    const {
      concurrency = defaultConcurrency,
      lease = "35 seconds",
      retention = defaultRetentionMs,
      terminationTimeout = "15 seconds",
    } = options
    if (!(concurrency >= 1 && (Number.isInteger(concurrency) || concurrency === Infinity))) {
      return yield* Effect.die(
        new RangeError(`"concurrency" is ${Formatter.format(concurrency)}: set a whole number from 1 on`),
      )
    }
    const keptMs = yield* msOf("retention", retention)
    if (keptMs < minRetentionMs) {
      yield* Effect.logWarning(`"retention" is ${keptMs} ms, but results are kept for at least a minute`)
    }
    return {
      leaseMs: yield* leaseMsOf("lease", lease),
      keptMs: Math.max(keptMs, minRetentionMs),
      concurrency,
      terminationMs: yield* msOf("terminationTimeout", terminationTimeout),
      // In this order, a caller that the end of the watch wakes finds the client closed.
      signals: yield* Signals.make(Workflows),
      group: yield* untilClosed(Workflows.client),
    }
  },
)

// ---------------------------------------------------------------------------------------------------------------------
// The runner.

type Registration = Parameters<WorkflowEngine.Encoded["register"]>

type Result = Workflow.Result<unknown, unknown>

/** A runner that cannot reach its group stops all the same. The lease then lapses. */
const releaseTimeout = "2 seconds"

const problemOf = (result: Result): string | null => {
  if (result._tag === "Complete") return Exit.isFailure(result.exit) ? Json.describe(result.exit.cause) : null
  return result.failed === true ? Json.describe(result.cause ?? Cause.empty) : null
}

/** All that a runner does for one execution: it runs the code until it ends or has to wait, and tells the group. */
class Work {
  readonly lease: Lease
  /** Opens when the group may have news of the execution. */
  #news: Latch.Latch | undefined
  #run: Run | undefined
  /** Whether the runner has begun to report a result. The lease ends with that, and is not lost. */
  #isReporting = false
  readonly #shared: Shared
  readonly #registration: Registration
  readonly #assignment: Assignment
  readonly #onRoom: () => void

  constructor(shared: Shared, registration: Registration, assignment: Assignment, onRoom: () => void) {
    this.lease = new Lease(shared.group, assignment)
    this.#shared = shared
    this.#registration = registration
    this.#assignment = assignment
    this.#onRoom = onRoom
  }

  /** Whether a child may take the execution's room in the runner. */
  get makesRoom(): boolean {
    return this.#run?.makesRoom === true
  }

  /** Takes the answer to a renewal, and makes sure that the run learns of its events. */
  noteRenewal(news: News | null): void {
    this.lease.update(news)
    if (this.#run !== undefined && this.#run.awaited.seen < this.lease.events) this.#news?.openUnsafe()
  }

  /** Ends when the execution has ended, is suspended, or is no longer this runner's. */
  readonly perform = Effect.suspend(() => {
    const [{ _tag }] = this.#registration
    const { id: executionId, trace } = this.#assignment
    const span = { attributes: { executionId }, ...trace ? { parent: Tracer.externalSpan(trace) } : { root: true } }
    return this.#untilDone.pipe(
      Effect.scoped,
      Effect.withSpan(`${_tag}.run`, span, { captureStackTrace: false }),
      Effect.onError((cause) => this.#giveBack(cause)),
      Effect.exit,
    )
  })

  readonly #untilDone = Effect.gen({ self: this }, function* () {
    const [{ lease }, [workflow, code]] = [this, this.#registration]
    if (lease.isRetiring) return yield* new RunLost()
    const news = this.#news = yield* this.#shared.signals.latch(signal.news(lease.ticket))
    yield* Effect.forkScoped(Effect.forever(Effect.all([news.await, news.close, Effect.ignore(this.#catchUp)])))
    const json = Json.ofWorkflow(workflow)
    const payload = yield* json.payload.read(this.#assignment.payload)
    yield* lease.load(this.#assignment.first)
    const write = (result: Result) =>
      json.result.write(result, { what: `the result of workflow "${workflow._tag}"`, beside: [problemOf(result)] })
    while (true) {
      const run = this.#run = new Run(lease, workflow, this.#onRoom)
      let success: string | undefined
      // A success that cannot be saved is a failure, and must be one before the compensations are skipped.
      const result = yield* run.perform(Effect.tap(
        code(payload, lease.id),
        (value) => Effect.map(write(new Workflow.Complete({ exit: Exit.succeed(value) })), (text) => success = text),
      ))
      const problem = problemOf(result)
      const text = result._tag === "Complete" && problem === null && success !== undefined
        ? success
        : yield* Effect.catchDefect(write(result), (defect) => write(failedWith(result, defect)))
      if (yield* this.#report(run, result, text, problem)) return
    }
  })

  readonly #catchUp = Effect.gen({ self: this }, function* () {
    const { lease } = this
    for (const news of yield* lease.call(this.#shared.group.Extend({ tickets: [lease.ticket] }))) lease.update(news)
    if (this.#run !== undefined) yield* this.#run.review
  })

  /** Saves the result of a run. Returns false if the execution need not suspend after all. */
  #report(run: Run, { _tag }: Result, result: string, problem: string | null): Effect.Effect<boolean, RunLost> {
    const [{ lease }, { group, keptMs }] = [this, this.#shared]
    const [{ ticket }, { awaited }] = [lease, run]
    return Effect.gen({ self: this }, function* () {
      this.#isReporting = true
      if (_tag === "Complete") {
        return yield* Effect.as(lease.call(group.Finish({ ticket, result, problem, keptMs })), true)
      }
      while (true) {
        yield* awaited.review
        if (lease.interruption !== "none" || (problem === null && run.isOvertaken)) {
          this.#isReporting = false
          return false
        }
        const news = yield* lease.call(
          group.Pause({ ticket, seen: awaited.seen, result, problem, awaited: run.waitsFor }),
        )
        if (news === null) return true
        lease.update(news)
      }
    })
  }

  /** Lets another runner have an execution that this one cannot go on with. */
  #giveBack(cause: Cause.Cause<RunLost>): Effect.Effect<void> {
    const { id, isRetiring, isVoid, ticket } = this.lease
    const name = `execution ${escape(id)} of ${this.#registration[0]._tag}`
    if (isVoid) {
      const reason = "another runner has taken it because this one was silent, or an operator has ended it"
      return this.#isReporting ? Effect.void : Effect.logWarning(`${name} has lost its lease: ${reason}`)
    }
    const isOrderly = isRetiring && !Cause.hasDies(cause)
    const release = retryThroughOutage(
      this.#shared.group.Release({ ticket, problem: isOrderly ? null : Json.describe(cause) }),
    )
    return Effect.andThen(
      isOrderly
        ? Effect.void
        : logSafely(Effect.logError(`${name} cannot go on here, and is tried again later`, cause)),
      Effect.catch(
        Effect.timeout(release, releaseTimeout),
        () =>
          Effect.logWarning(`the Synod group did not confirm that ${name} is free, so it waits for its lease to lapse`),
      ),
    )
  }
}

/** Stands for a failure whose error cannot be saved. */
const failedWith = (result: Result, defect: unknown): Result =>
  result._tag === "Complete"
    ? new Workflow.Complete({ exit: Exit.die(defect) })
    : new Workflow.Suspended({ cause: Cause.die(defect), failed: true })

/** A runner takes few executions at a time, so that the others get their share. */
const takenAtOnce = 32

/** Executions that wait make room for children, or parents could take all room and wait for ever. */
const roomBeside = (works: ReadonlySet<Work>, concurrency: number): Pick<Wanted, "most" | "mostRoots"> => {
  const mostRoots = Math.min(Math.max(concurrency - works.size, 0), takenAtOnce)
  let most = concurrency - works.size
  for (const work of works) {
    if (most >= takenAtOnce) break
    if (work.makesRoom) most++
  }
  return { most: Math.min(most, takenAtOnce), mostRoots }
}

/** Each result is stored with its retention. This deletes those that were stored with a longer one. */
const keepPurging = ({ group, keptMs }: Shared, workflow: string) =>
  Effect.forEach(
    endings,
    (state) =>
      Effect.repeat(retryThroughOutage(group.Purge({ workflow, state, olderThanMs: keptMs })), {
        while: ({ hasMore }) => hasMore,
      }),
  ).pipe(
    Effect.catch(({ message }) => Effect.logWarning(`cannot delete the old results of ${workflow} now: ${message}`)),
    Effect.repeat(Schedule.spaced(Math.min(keptMs / 10, 60 * 60 * 1000))),
    Effect.forkScoped,
  )

/** Runs executions of a workflow until the scope closes. Then lets the activities finish, and hands the executions over. */
export const serve = Effect.fnUntraced(function* (shared: Shared, ...registration: Registration) {
  const { concurrency, group, leaseMs, signals, terminationMs } = shared
  const workflow = registration[0]._tag
  const works = new Set<Work>()
  const fibers = yield* FiberSet.make()
  const wakeUp = yield* signals.latch(signal.ready(workflow))
  let [hasMore, isStopping, requests] = [false, false, 0]
  const onRoom = () => void (hasMore && wakeUp.openUnsafe())

  const renew = (some: ReadonlyArray<Work>) =>
    Effect.map(
      group.Extend({ tickets: some.map(({ lease }) => lease.ticket) }),
      (news) => Arr.zipWith(some, news, (work, one) => work.noteRenewal(one)),
    )
  yield* keepRenewing(leaseMs, () => works, renew)
  yield* keepPurging(shared, workflow)

  const begin = (assignment: Assignment) => {
    const work = new Work(shared, registration, assignment, onRoom)
    if (isStopping) work.lease.retire()
    works.add(work)
    return FiberSet.run(fibers, Effect.ensuring(work.perform, Effect.sync(() => works.delete(work) && onRoom())))
  }

  /** The group counts an execution as this runner's if an answer was lost, or the call that gave it back. */
  const releaseForgotten = (tickets: ReadonlyArray<string>) => {
    const held = new Set(Array.from(works, ({ lease }) => lease.ticket))
    const forgotten = tickets.filter((ticket) => !held.has(ticket))
    return Effect.forEach(
      forgotten,
      (ticket) => retryThroughOutage(group.Release({ ticket, problem: null }), () => !isStopping),
    )
  }

  const takeSome = Effect.fnUntraced(function* (runner: string) {
    const wanted = { workflow, runner, number: requests, leaseMs, ...roomBeside(works, concurrency) }
    hasMore = true
    if (wanted.most <= 0) return
    const answer = yield* retryThroughOutage(group.Take(wanted), () => !isStopping)
    requests++
    hasMore = answer.hasMore
    yield* Effect.forEach(answer.assignments, begin, { discard: true })
    if (answer.kept.length > 0) yield* releaseForgotten(answer.kept)
    if (hasMore && (answer.assignments.length > 0 || wanted.mostRoots > 0)) yield* wakeUp.open
  }, Effect.uninterruptible)

  const keepTaking = (runner: string) =>
    Effect.all([wakeUp.close, takeSome(runner), Effect.timeoutOption(wakeUp.await, Signals.pollInterval)]).pipe(
      Effect.forever,
    )

  const taker = yield* Effect.flatMap(retryThroughOutage(group.Join()), keepTaking).pipe(
    Effect.catchDefect(Effect.fail),
    Effect.catch((cause) =>
      Effect.andThen(Effect.logError(`cannot take executions of ${workflow}`, cause), Effect.sleep("5 seconds"))
    ),
    Effect.forever,
    Effect.forkScoped,
  )

  yield* Effect.addFinalizer(Effect.fnUntraced(function* () {
    isStopping = true
    for (const { lease } of works) lease.retire()
    yield* Effect.timeoutOption(Effect.andThen(Fiber.interrupt(taker), FiberSet.awaitEmpty(fibers)), terminationMs)
  }))
})
