/**
 * One run of an execution in this process: from the start of its code until it ends, suspends or is lost.
 *
 * @module
 */
import { Context, Effect, Exit, Fiber, Latch, Scope } from "effect"
import { type Activity, Workflow, WorkflowEngine } from "effect/workflow"
import { insist } from "../calls.ts"
import { type Interruption, stepName } from "../../services/stores/workflow/Execution.ts"
import * as Json from "./json.ts"
import { type Assignment, type News, RunLost } from "../../services/stores/workflow/procedures.ts"
import type { Group } from "../../services/stores/workflow/service.ts"
import { withUsualTimers } from "./timers.ts"

const { WorkflowInstance } = WorkflowEngine
type Result = Workflow.Result<unknown, unknown>

const CurrentRun = Context.Reference<Run | undefined>("@synod/synod/effect/CurrentRun", {
  defaultValue: () => undefined,
})

/** The run that this fiber belongs to. A fiber that outlives the result of its run is a caller like any other. */
export const currentRun: Effect.Effect<Run | undefined> = Effect.map(
  CurrentRun,
  (run) => run?.hasResult ? undefined : run,
)

export class Run {
  readonly ticket: string
  readonly key: string
  /** The steps that this run knows of, by name. */
  readonly steps: Map<string, string>
  hasResult = false
  readonly #group: Group
  readonly #instance: WorkflowEngine.WorkflowInstance["Service"]
  readonly #over = Latch.makeUnsafe()
  /** The deferreds that branches of the code have found incomplete. Only a later run can continue those branches. */
  readonly #missed = new Set<string>()
  #interruption: Interruption
  /** The fiber of the code, until its finalizers start. */
  #code: Fiber.Fiber<unknown, unknown> | undefined
  #activities = 0
  #completionsHeard = 0
  /** Opens when a branch that waits for a deferred should look again. */
  #nextChange = Latch.makeUnsafe()

  constructor(group: Group, workflow: Workflow.Any, { id, interruption, key, steps, ticket }: Assignment) {
    this.ticket = ticket
    this.key = key
    this.steps = new Map(steps)
    this.#interruption = interruption
    this.#group = group
    this.#instance = WorkflowInstance.initial(workflow, id)
  }

  /** Runs the code of the workflow, and hands its result to `report`. Returns early if the run is lost. */
  perform<R>(code: Effect.Effect<unknown, unknown, R>, report: (result: Result) => Effect.Effect<void>) {
    const performed = Effect.withFiber((fiber) => {
      this.#code = fiber
      return this.#interruption === "unsafe" ? Effect.interrupt : code
    }).pipe(
      Effect.onExit((exit) => this.#conclude(exit)),
      Workflow.intoResult,
      Effect.provideService(WorkflowInstance, this.#instance),
      Effect.provideService(CurrentRun, this),
      Effect.flatMap((result) => {
        this.hasResult = true
        return report(result)
      }),
    )
    return Effect.acquireUseRelease(
      Effect.forkChild(performed),
      (fiber) => Effect.raceFirst(this.#over.await, Fiber.join(fiber)),
      (fiber) => Effect.all([this.#abandon, Fiber.interrupt(fiber), Scope.close(this.#instance.scope, Exit.void)]),
    )
  }

  /** Makes a call for this run. If the run is lost, the caller is interrupted. */
  call<A, E extends Error>(call: Effect.Effect<A, E>): Effect.Effect<A> {
    return this.#unlessOver(Effect.catch(
      insist(call, () => !this.#over.isOpen()),
      (error) => error instanceof RunLost ? this.#stop : this.#unlessOver(Effect.die(error)),
    ))
  }

  /** Saves a step, so that no later run takes it again. Returns the first step of its name. */
  record(name: string, json: string): Effect.Effect<string> {
    return Effect.map(
      this.call(this.#group.Record({ ticket: this.ticket, name, json })),
      ({ earlier, interruption }) => {
        this.steps.set(name, earlier ?? json)
        if (interruption !== "none") this.#interruption = interruption
        return earlier ?? json
      },
    )
  }

  /** Runs an activity, unless its result is known. The first run reads the JSON too, so all runs see the same. */
  activity(
    { executeEncoded, name: own }: Activity.Any,
    attempt: number,
  ): Effect.Effect<Result, never, WorkflowEngine.WorkflowInstance> {
    const name = stepName.activity(own, attempt)
    const read = (json: string) => Effect.map(Json.ofActivities.read(json), (exit) => new Workflow.Complete({ exit }))
    const known = this.steps.get(name)
    if (known !== undefined) return read(known)
    // After an interruption, only finalizers may start activities.
    if (this.#interruption !== "none" && this.#code !== undefined) return Effect.succeed(new Workflow.Suspended({}))
    const { executionId, interrupted, workflow } = this.#instance
    const performed = Effect.gen({ self: this }, function* () {
      const result = yield* Workflow.intoResult(withUsualTimers(executeEncoded)).pipe(
        Effect.provideService(WorkflowInstance, { ...WorkflowInstance.initial(workflow, executionId), interrupted }),
      )
      if (result._tag === "Suspended") return result
      return yield* read(yield* this.record(name, yield* Json.ofActivities.write(result.exit)))
    })
    return Effect.acquireUseRelease(
      Effect.sync(() => this.#activities++),
      () => this.#unlessOver(performed),
      () => Effect.sync(() => --this.#activities === 0 && this.#changed()),
    )
  }

  /**
   * The result of a deferred, or `null` if the caller must suspend. A finalizer cannot suspend, and neither can code whose
   * other branches run activities. These wait here.
   */
  deferred(name: string): Effect.Effect<string | null, never, WorkflowEngine.WorkflowInstance> {
    return Effect.gen({ self: this }, function* () {
      const isActivity = (yield* WorkflowInstance).scope !== this.#instance.scope
      while (!this.steps.has(name)) {
        const change = this.#nextChange
        const json = yield* this.call(this.#group.Lookup({ execution: this.key, name }))
        if (json !== null) this.steps.set(name, json)
        else if (this.#code === undefined || (this.#activities > 0 && !isActivity)) {
          // A branch whose activity has just ended needs a moment to start its next one.
          yield* Effect.andThen(change.await, Effect.sleep(1))
        } else {
          this.#missed.add(name)
          break
        }
      }
      return this.steps.get(name) ?? null
    })
  }

  /** Acts on the answer to a renewal. If the code has missed a deferred that is now complete, it makes way for the next run. */
  hear(news: News): Effect.Effect<void> {
    if (news === null) return this.#abandon
    return Effect.sync(() => {
      const { completed, interruption } = news
      if (interruption !== "none") this.#interruption = interruption
      if (completed.length > this.#completionsHeard) this.#changed()
      this.#completionsHeard = completed.length
      const awaited = Array.from(this.#instance.awaitedDeferreds.keys(), stepName.deferred)
      const isOvertaken = awaited.some((name) => this.#missed.has(name) && completed.includes(name))
      if (this.#code === undefined || !(isOvertaken || interruption === "unsafe")) return
      this.#instance.suspended = true
      this.#code.interruptUnsafe()
    })
  }

  /** A safe interruption takes effect where the code would suspend. By then it has registered its compensations. */
  #conclude(exit: Exit.Exit<unknown, unknown>): Effect.Effect<void> {
    const instance = this.#instance
    this.#code = undefined
    const suspends = Exit.isFailure(exit) &&
      (instance.suspended || Context.get(instance.workflow.annotations, Workflow.SuspendOnFailure))
    const isInterrupted = this.#interruption === "unsafe" || (this.#interruption === "safe" && suspends)
    if (!isInterrupted || this.#over.isOpen()) return Effect.void
    instance.interrupted = true
    instance.suspended = false
    return Effect.interrupt
  }

  #changed(): void {
    const change = this.#nextChange
    this.#nextChange = Latch.makeUnsafe()
    change.openUnsafe()
  }

  /** Stops this run without ending the execution, so its compensations must not run. */
  readonly #abandon: Effect.Effect<void> = Effect.sync(() => {
    this.#instance.abandoned = true
    this.#instance.interrupted = false
    this.#over.openUnsafe()
    this.#changed()
  })

  /** Abandons the run, and interrupts the caller in a way that its code cannot catch. */
  readonly #stop: Effect.Effect<never> = Effect.andThen(this.#abandon, () => Workflow.suspend(this.#instance))

  #unlessOver<A, R>(effect: Effect.Effect<A, never, R>): Effect.Effect<A, never, R> {
    return Effect.suspend(() => this.#over.isOpen() ? this.#stop : effect)
  }
}
