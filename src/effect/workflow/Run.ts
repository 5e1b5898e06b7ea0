/**
 * One run of an execution's code in this process, from its start until it ends, suspends or is abandoned. It follows the
 * handlers "run" and "activity" of Effect's `ClusterWorkflowEngine`.
 *
 * @module
 */
import { type Cause, Context, Effect, Exit, Fiber, Latch, Scope } from "effect"
import { type Activity, Workflow, WorkflowEngine } from "effect/workflow"
import { type Interruption, stepName } from "../../services/stores/workflow/Execution.ts"
import { type Assignment, type News, type Page, RunLost } from "../../services/stores/workflow/procedures.ts"
import type { WorkflowsClient } from "../../services/stores/workflow/service.ts"
import { retryThroughOutage } from "../calls.ts"
import * as Json from "./json.ts"

/** This process's hold on an execution, and what it knows of the execution's steps. */
export class Lease {
  readonly group: WorkflowsClient
  readonly ticket: string
  readonly key: string
  readonly id: string
  /** The steps that this process knows of, by name. */
  readonly steps: Map<string, string> = new Map()
  /** Opens when the lease is lost, or when this process gives it up. */
  readonly over: Latch.Latch = Latch.makeUnsafe()
  /** Whether the group no longer counts the execution as this runner's, so that there is nothing to give back. */
  isVoid = false
  /** Whether the runner is stopping. Then activities may finish, but no new ones start. */
  isRetiring = false
  interruption: Interruption
  /** How many events the group has reported. */
  events: number
  /** Called when any of the above has changed. */
  onChange: () => void = () => {}

  constructor(group: WorkflowsClient, { id, key, news, ticket }: Assignment) {
    this.group = group
    this.ticket = ticket
    this.key = key
    this.id = id
    this.interruption = news.interruption
    this.events = news.events
  }

  /** Makes a call through any outage, until the lease is over. */
  call<A, E extends Error>(call: Effect.Effect<A, E>): Effect.Effect<A, RunLost> {
    return Effect.suspend(() =>
      this.over.isOpen()
        ? new RunLost()
        : Effect.catch(retryThroughOutage(call, () => !this.over.isOpen()), (error) => {
          if (error instanceof RunLost) this.update(null)
          return this.over.isOpen() ? new RunLost() : Effect.die(error)
        })
    )
  }

  /** Learns the steps of a page, and of all pages after it. */
  load(first: Page): Effect.Effect<void, RunLost> {
    return Effect.gen({ self: this }, function* () {
      for (let page = first;;) {
        for (const { json, name } of page.steps) this.steps.set(name, json)
        if (!page.hasMore) return
        const last = page.steps.at(-1)
        page = yield* this.call(this.group.ReadSteps({ execution: this.key, ...last && { after: last.name } }))
      }
    })
  }

  /** Asks the group for a step that somebody else may have taken. */
  lookUp(name: string): Effect.Effect<void, RunLost> {
    return Effect.map(this.call(this.group.ReadStep({ execution: this.key, name })), (json) => {
      if (json !== null) this.steps.set(name, json)
    })
  }

  /** Saves a step, so that no later run takes it again. Returns the first step of its name. */
  save(name: string, json: string): Effect.Effect<string, RunLost> {
    // Its caller is uninterruptible, and must not hold up a runner that stops during an outage.
    const lost = Effect.andThen(this.over.await, () => new RunLost())
    return Effect.map(
      Effect.raceFirst(this.call(this.group.Save({ ticket: this.ticket, name, json })), lost),
      ({ earlier, news }) => {
        this.steps.set(name, earlier ?? json)
        this.update(news)
        return earlier ?? json
      },
    )
  }

  /** Takes the group's answer. `null` means that the lease is lost. Answers may overtake each other. */
  update(news: News | null): void {
    if (news === null) {
      this.isVoid = true
      return this.end()
    }
    if (news.events <= this.events) return
    this.events = news.events
    this.interruption = news.interruption
    this.onChange()
  }

  retire(): void {
    this.isRetiring = true
    this.onChange()
  }

  end(): void {
    if (this.over.openUnsafe()) this.onChange()
  }
}

/**
 * The deferreds and children that a run has found unfinished. The branches that need them have stopped, and only the
 * next run can continue them.
 */
class Awaited {
  /** The run has taken so many of the lease's events into account. */
  seen: number
  readonly #lease: Lease
  readonly #deferreds = new Set<string>()
  readonly #children = new Set<string>()
  /** The number of events before the run asked for the first child that was suspended. */
  #childSince = Infinity

  constructor(lease: Lease) {
    this.#lease = lease
    this.seen = lease.events
  }

  /** The result of a deferred, or `null` if it has none yet. */
  deferred(name: string): Effect.Effect<string | null, RunLost> {
    const lease = this.#lease
    return Effect.gen({ self: this }, function* () {
      // An event during the read may have made its answer outdated.
      for (let events = -1; !lease.steps.has(name) && events !== lease.events;) {
        events = lease.events
        yield* lease.lookUp(name)
      }
      const json = lease.steps.get(name)
      if (json === undefined) this.#deferreds.add(name)
      return json ?? null
    })
  }

  /** Notes a child that was suspended when the run asked for it, after so many events. */
  child(name: string, events: number): void {
    this.#children.add(name)
    this.#childSince = Math.min(this.#childSince, events)
  }

  /** Finds out what the latest events have completed. */
  readonly review: Effect.Effect<void, RunLost> = Effect.suspend(() => {
    const lease = this.#lease
    const { events, steps } = lease
    if (events === this.seen) return Effect.void
    const open = Array.from(this.#deferreds).filter((name) => !steps.has(name))
    return Effect.map(Effect.forEach(open, (name) => lease.lookUp(name), { concurrency: 16, discard: true }), () => {
      this.seen = Math.max(this.seen, events)
    })
  })

  /** Whether one of these deferreds was found incomplete, and is complete by now. */
  hasCompleted(deferreds: Iterable<string>): boolean {
    return Array.from(deferreds, stepName.deferred).some((name) =>
      this.#deferreds.has(name) && this.#lease.steps.has(name)
    )
  }

  /** For operators: the first few of the children, and of these deferreds if they are incomplete. */
  names(deferreds: Iterable<string>): ReadonlyArray<string> {
    const open = Array.from(deferreds, stepName.deferred).filter((name) => !this.#lease.steps.has(name))
    return [...open, ...this.#children].slice(0, 10).map((name) => name.slice(0, 200))
  }

  /** Any event may be the end of a child. */
  get mayChildHaveEnded(): boolean {
    return this.#lease.events > this.#childSince
  }
}

/**
 * Holds back new activities while other branches of a run repeat their steps. Those may end a race or fail a parallel
 * block, and an activity that lost once must not start again in every later run.
 */
class Replay {
  /** How many steps have begun. */
  #begun = 0
  /** How many had begun when the other branches last had time to go on. */
  #followed: number
  #underWay = 0
  readonly #quiet = Latch.makeUnsafe(true)

  /** A run that has saved steps may come to a new activity before it comes to the first of them. */
  constructor(hasSavedSteps: boolean) {
    this.#followed = hasSavedSteps ? -1 : 0
  }

  /** Takes a step that does none of the workflow's own work: it reads a result, or completes a deferred. */
  step<A, E>(step: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const begin = Effect.sync(() => {
      this.#begun++
      this.#underWay++
      this.#quiet.closeUnsafe()
    })
    const end = Effect.sync(() => --this.#underWay === 0 && this.#quiet.openUnsafe())
    return Effect.acquireUseRelease(begin, () => step, () => end)
  }

  /** Gives the other branches a turn. If they take such steps, waits until they have paused for a millisecond. */
  readonly caughtUp: Effect.Effect<void> = Effect.gen({ self: this }, function* () {
    yield* Effect.yieldNow
    while (this.#followed < this.#begun) {
      const begun = this.#begun
      yield* this.#quiet.whenOpen(Effect.sleep(1))
      this.#followed = Math.max(this.#followed, begun)
    }
  })
}

const { WorkflowInstance } = WorkflowEngine
type Instance = WorkflowEngine.WorkflowInstance
type Result = Workflow.Result<unknown, unknown>

const CurrentRun = Context.Reference<Run | undefined>("@synod/synod/effect/CurrentRun", {
  defaultValue: () => undefined,
})

const IsInActivity = Context.Reference("@synod/synod/effect/IsInActivity", { defaultValue: () => false })

/** The run that this fiber belongs to. A fiber that outlives its run is a caller like any other. */
export const currentRun: Effect.Effect<Run | undefined> = Effect.map(
  CurrentRun,
  (run) => run?.hasResult ? undefined : run,
)

export class Run {
  readonly lease: Lease
  readonly awaited: Awaited
  readonly replay: Replay
  hasResult = false
  readonly #instance: WorkflowEngine.WorkflowInstance["Service"]
  /** All activities of the run note here which deferreds they await. */
  readonly #awaitedByActivities: WorkflowEngine.WorkflowInstance["Service"]["awaitedDeferreds"]
  /** The fiber of the code, until its finalizers start. */
  #code: Fiber.Fiber<unknown, unknown> | undefined
  readonly #activities = new Set<Fiber.Fiber<unknown>>()
  /** How many branches wait for something other than an activity: in the code, and inside activities. */
  readonly #waiting = { inCode: 0, inActivities: 0 }
  /** An unsafe interruption cuts off a run that began before it. The next run then finds the compensations. */
  #cut: "possible" | "done" | "needless"
  /** A defect of an activity that the workflow does not capture. */
  #fatal: Cause.Cause<never> | undefined
  #nextChange = Latch.makeUnsafe()
  readonly #onRoom: () => void

  /** `onRoom` is called when the run begins to make room. */
  constructor(lease: Lease, workflow: Workflow.Any, onRoom: () => void) {
    this.lease = lease
    this.awaited = new Awaited(lease)
    this.replay = new Replay(lease.steps.size > 0)
    this.#instance = WorkflowInstance.initial(workflow, lease.id)
    this.#awaitedByActivities = WorkflowInstance.initial(workflow, lease.id).awaitedDeferreds
    this.#cut = lease.interruption === "unsafe" ? "needless" : "possible"
    this.#onRoom = onRoom
    lease.onChange = () => this.#changed()
  }

  /** Whether a child may take the run's room. An activity that waits for a child cannot end without that. */
  get makesRoom(): boolean {
    return this.#isIdle || this.#waiting.inActivities > 0
  }

  /** Whether the run only waits for others. */
  get #isIdle(): boolean {
    return this.#waiting.inCode > 0 && this.#activities.size === 0
  }

  /** What the run waits for, in words. */
  get waitsFor(): ReadonlyArray<string> {
    return this.awaited.names([...this.#instance.awaitedDeferreds.keys(), ...this.#awaitedByActivities.keys()])
  }

  /** Whether another run would get further. */
  get isOvertaken(): boolean {
    const { awaited } = this
    return awaited.mayChildHaveEnded || awaited.hasCompleted(this.#instance.awaitedDeferreds.keys()) ||
      awaited.hasCompleted(this.#awaitedByActivities.keys())
  }

  /** Runs the code of the workflow. Releases what it has acquired in `Workflow.scope`, also if it suspends. */
  perform<R>(code: Effect.Effect<unknown, unknown, R>) {
    const performed = Effect.withFiber((fiber) => {
      this.#code = fiber
      return code
    }).pipe(
      Effect.onExit((exit) => this.#conclude(exit)),
      Workflow.intoResult,
      Effect.provideService(WorkflowInstance, this.#instance),
      Effect.provideService(CurrentRun, this),
    )
    const lost = Effect.suspend(() => this.#fatal === undefined ? new RunLost() : Effect.failCause(this.#fatal))
    return Effect.acquireUseRelease(
      Effect.forkChild(performed, { startImmediately: true }),
      (fiber) =>
        Effect.flatMap(
          Effect.raceFirst(this.lease.over.await, Effect.asVoid(Fiber.await(fiber))),
          () => this.lease.over.isOpen() ? lost : Fiber.join(fiber),
        ),
      (fiber, exit) =>
        Effect.suspend(() => {
          if (Exit.isSuccess(exit)) this.hasResult = true
          else if (fiber.pollUnsafe() === undefined) this.lease.end()
          this.#abandon()
          return Effect.andThen(Fiber.interrupt(fiber), Scope.close(this.#instance.scope, Exit.void))
        }),
    )
  }

  /** Interrupts the caller if the lease is over, in a way that its code cannot catch. */
  unlessLost<A, R>(effect: Effect.Effect<A, RunLost, R>): Effect.Effect<A, never, R> {
    return Effect.catch(effect, () => this.#stop)
  }

  /** Waits for others. Meanwhile the run takes up no room, and a runner that stops hands it over. */
  idly<A, R>(wait: Effect.Effect<A, never, R>): Effect.Effect<A, never, R> {
    const begin = Effect.map(IsInActivity, (isInActivity) => {
      const where = isInActivity ? "inActivities" : "inCode"
      this.#waiting[where]++
      this.#considerIdle()
      return where
    })
    return Effect.acquireUseRelease(begin, () => wait, (where) => Effect.sync(() => this.#waiting[where]--))
  }

  /** Runs an activity, unless its result is known. The first run reads the JSON too, so all runs see the same. */
  activity(activity: Activity.Any, attempt: number): Effect.Effect<Result, never, Instance> {
    const { over, steps } = this.lease
    if (over.isOpen()) return this.#stop
    const name = stepName.activity(activity.name, attempt)
    const known = steps.get(name)
    if (known !== undefined) return this.replay.step(completeWith(known))
    // Older versions made every sleep a timer.
    if (activity.name.startsWith("DurableClock/") && steps.has(stepName.deferred(activity.name))) {
      return this.replay.step(Effect.succeed(new Workflow.Complete({ exit: Exit.void })))
    }
    return Effect.andThen(this.replay.caughtUp, () => this.#start(activity, name))
  }

  #start(activity: Activity.Any, name: string): Effect.Effect<Result, never, Instance> {
    const { interruption, isRetiring, over } = this.lease
    if (over.isOpen()) return this.#stop
    // Only finalizers may start activities after an interruption, or in a runner that stops.
    if (this.#code !== undefined && interruption !== "none") return Effect.succeed(new Workflow.Suspended({}))
    if (this.#code !== undefined && isRetiring) return Effect.andThen(this.idly(over.await), this.#stop)
    // In a fiber of its own, an activity is interrupted only if its caller is.
    return Effect.acquireUseRelease(
      Effect.tap(
        Effect.forkChild(this.#attempt(activity, name), { startImmediately: true }),
        (fiber) => Effect.sync(() => this.#activities.add(fiber)),
      ),
      (fiber) =>
        Effect.catchCause(Fiber.join(fiber), (cause) => {
          if (!over.isOpen()) this.#fatal = cause
          return this.#stop
        }),
      (fiber) =>
        Effect.map(Fiber.interrupt(fiber), () => {
          this.#activities.delete(fiber)
          this.#considerIdle()
        }),
    )
  }

  /** The result of a deferred, or `null` if the caller must suspend. A finalizer cannot suspend, so it waits here. */
  deferred(name: string): Effect.Effect<string | null> {
    return Effect.gen({ self: this }, function* () {
      while (true) {
        const change = this.#nextChange
        const json = yield* this.unlessLost(this.replay.step(this.awaited.deferred(name)))
        if (json !== null || this.#code !== undefined) return json
        yield* this.idly(change.await)
      }
    })
  }

  /** Acts on the latest events. If the code has missed a deferred that is now complete, it makes way for the next run. */
  readonly review: Effect.Effect<void, RunLost> = Effect.suspend(() =>
    Effect.map(this.awaited.review, () => {
      if (this.awaited.hasCompleted(this.#instance.awaitedDeferreds.keys())) this.#preempt()
    })
  )

  /** Once an activity has ended, nothing keeps its result from being saved. */
  #attempt({ executeEncoded, name: own }: Activity.Any, name: string): Effect.Effect<Result, never, Instance> {
    const { executionId, interrupted, workflow } = this.#instance
    const awaitedDeferreds = this.#awaitedByActivities
    const instance = { ...WorkflowInstance.initial(workflow, executionId), interrupted, awaitedDeferreds }
    const write = (exit: Exit.Exit<unknown, unknown>) =>
      Json.ofActivities.write(exit, { what: `the result of activity "${own}"`, beside: [name] })
    const save = (exit: Exit.Exit<unknown, unknown>) =>
      Effect.catchDefect(write(exit), (defect) => write(Exit.die(defect))).pipe(
        Effect.flatMap((json) => this.unlessLost(this.lease.save(name, json))),
        Effect.flatMap(completeWith),
      )
    return Workflow.intoResult(executeEncoded).pipe(
      Effect.provideContext(Context.add(Context.make(WorkflowInstance, instance), IsInActivity, true)),
      Effect.flatMap((result) => result._tag === "Suspended" ? Effect.succeed(result) : save(result.exit)),
      Effect.uninterruptible,
    )
  }

  /** An interruption takes effect where the code would suspend. By then it has registered its compensations. */
  #conclude(exit: Exit.Exit<unknown, unknown>): Effect.Effect<void> {
    const instance = this.#instance
    this.#code = undefined
    const suspends = Exit.isFailure(exit) &&
      (instance.suspended || Context.get(instance.workflow.annotations, Workflow.SuspendOnFailure))
    const { interruption, over } = this.lease
    if (interruption === "none" || !suspends || this.#cut === "done" || over.isOpen()) return Effect.void
    instance.interrupted = true
    instance.suspended = false
    return Effect.interrupt
  }

  #changed(): void {
    const change = this.#nextChange
    this.#nextChange = Latch.makeUnsafe()
    if (this.lease.over.isOpen()) this.#abandon()
    else if (this.lease.interruption === "unsafe" && this.#cut === "possible") {
      this.#cut = "done"
      this.#preempt()
    }
    change.openUnsafe()
    this.#considerIdle()
  }

  #considerIdle(): void {
    if (this.#isIdle && this.lease.isRetiring) this.lease.end()
    else if (this.makesRoom) this.#onRoom()
  }

  #preempt(): void {
    if (this.#code === undefined) return
    this.#instance.suspended = true
    this.#code.interruptUnsafe()
  }

  /** Keeps compensations from running, because the execution has not ended. */
  #abandon(): void {
    this.#instance.abandoned = true
    this.#instance.interrupted = false
    for (const fiber of this.#activities) fiber.interruptUnsafe()
  }

  readonly #stop: Effect.Effect<never> = Effect.suspend(() => {
    this.lease.end()
    return Workflow.suspend(this.#instance)
  })
}

const completeWith = (json: string): Effect.Effect<Result> =>
  Effect.map(Json.ofActivities.read(json), (exit) => new Workflow.Complete({ exit }))

/**
 * Offers a job of a `DurableQueue` for a run. `add` says whether the job was completed before.
 *
 * A worker completes the job's deferred first. So if only the job is completed, it belongs to an earlier start of the
 * execution, which was retried or purged since. Then it must run again, or the execution would wait for ever.
 */
export const offerFor = <E extends Error>(
  run: Run,
  { id, queue }: { readonly queue: string; readonly id: string },
  add: (replacesEnded: boolean) => Effect.Effect<boolean, E>,
): Effect.Effect<void> =>
  run.unlessLost(Effect.gen(function* () {
    const [{ lease }, deferred] = [run, stepName.deferred(`${queue}/${id}`)]
    if (lease.steps.has(deferred)) return
    const wasCompleted = yield* lease.call(add(false))
    if (!wasCompleted) return
    yield* lease.lookUp(deferred)
    if (!lease.steps.has(deferred)) yield* lease.call(add(true))
  }))
