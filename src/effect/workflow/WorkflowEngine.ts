/**
 * Effect's `WorkflowEngine` on a Synod group. It needs no Effect Cluster.
 *
 * @module
 */
import { Effect, Exit, Layer, Option } from "effect"
import { type Workflow, WorkflowEngine } from "effect/workflow"
import { checkOptions, type Forms } from "../../internal/options.ts"
import { Unavailable } from "../../replicated/client/errors.ts"
import type { ReplicatedClient } from "../../replicated/mod.ts"
import { inFlatMemory } from "../../runtime/AsyncContext.ts"
import { isDurable } from "../../services/stores/queue/procedures.ts"
import { keyOf, toMs } from "../../services/stores/rows.ts"
import { type Interruption, signal, stepName, type Trace } from "../../services/stores/workflow/Execution.ts"
import type { Result } from "../../services/stores/workflow/procedures.ts"
import { orOlder, retryThroughOutage } from "../calls.ts"
import * as Json from "./json.ts"
import { currentRun } from "./Run.ts"
import { Starter } from "./Starter.ts"
import { makeShared, serve, type Shared, type SharedOptions } from "./runner.ts"

export type { SharedOptions as Options } from "./runner.ts"

type Part<Name extends keyof WorkflowEngine.Encoded> = Pick<WorkflowEngine.Encoded, Name>

/** The engine's interface has no errors. So a call waits through an outage, and any other error is a defect. */
const ask = <A, E extends Error>(call: Effect.Effect<A, E>): Effect.Effect<A> =>
  Effect.flatMap(currentRun, (run) => run?.unlessLost(run.lease.call(call)) ?? Effect.orDie(retryThroughOutage(call)))

/** The current run, if it is one of this execution. */
const runOf = (key: string) => Effect.map(currentRun, (run) => run?.lease.key === key ? run : undefined)

const tracing: Effect.Effect<{ readonly trace?: Trace }> = Effect.match(Effect.currentSpan, {
  onFailure: () => ({}),
  onSuccess: ({ sampled, spanId, traceId }) => ({ trace: { traceId, spanId, sampled } }),
})

const isRefused = (error: unknown): error is Unavailable => error instanceof Unavailable && error.isRefused === true

const orPending = Effect.map((result: Result | null): Result => result ?? "pending")

const starting = ({ group, signals }: Shared): Part<"execute" | "poll" | "awaitComplete"> => {
  const poll = (key: string) => ask(orOlder(group.ReadResult({ key }), () => orPending(group.Poll({ key }))))
  const accept = (needsEnd: boolean) => (result: Result) => {
    if (result === "unknown") return Effect.die(new Error("the execution was purged before its result was read"))
    return Effect.succeed(result !== "pending" && (result.isFinal || !needsEnd) ? result : null)
  }
  const awaitResult = (key: string, needsEnd: boolean) =>
    signals.until(needsEnd ? signal.end(key) : signal.result(key), Effect.flatMap(poll(key), accept(needsEnd)))

  /** Waits until an execution is suspended or has ended, and says which. */
  const suspends = Effect.fnUntraced(function* (key: string, known: Result) {
    const { isFinal } = (yield* accept(false)(known)) ?? (yield* awaitResult(key, false))
    return !isFinal
  })

  /** A full group starts nothing, but it still has the executions that were started before. */
  const unlessKnown = <E>(key: string, start: Effect.Effect<Result, E>) =>
    Effect.catchIf(
      start,
      isRefused,
      (refusal) => Effect.filterOrFail(group.ReadResult({ key }), (result) => result !== "unknown", () => refusal),
    )

  const execute = Effect.fnUntraced(function* (...[workflow, options]: Parameters<WorkflowEngine.Encoded["execute"]>) {
    const { detached, discard } = options
    const { executionId: id = options.executionId, isStarted, onSuspended } = yield* Starter
    const [key, json, run] = [keyOf(workflow._tag, id), Json.ofWorkflow(workflow), yield* currentRun]
    // A parent keeps its own record of a child, since it may outlive the child's result.
    const name = discard ? stepName.childStarted(key) : stepName.childEnded(key)
    const record = (text: string) => run?.unlessLost(run.lease.save(name, text)) ?? Effect.void
    const [recorded, events = 0] = [run?.lease.steps.get(name), run?.lease.events]
    if (run !== undefined && recorded !== undefined) {
      return yield* run.replay.step<unknown, never>(discard ? Effect.void : json.result.read(recorded))
    }
    const payload = yield* json.payload.write(options.payload, {
      what: `the payload of workflow "${workflow._tag}"`,
      beside: [key, run?.lease.key ?? null],
    })
    const asked = { workflow: workflow._tag, id, payload, parent: detached === true ? null : run?.lease.key ?? null }
    const start = orOlder(group.Execute({ ...asked, ...yield* tracing }), () => orPending(group.Start(asked)))
    const known = yield* isStarted ? poll(key) : ask(asked.parent === null ? unlessKnown(key, start) : start)
    if (discard) return yield* Effect.asVoid(record("null"))
    // Effect would ask again and again while the execution is suspended. Only a parent or a schedule needs to know of that.
    const needsEnd = options.parent === undefined && workflow.suspendedRetrySchedule === undefined
    if (onSuspended !== undefined && (yield* suspends(key, known))) yield* onSuspended
    const wait = awaitResult(key, needsEnd)
    const result = (yield* accept(needsEnd)(known)) ?? (yield* run?.idly(wait) ?? wait)
    if (result.isFinal) yield* record(result.json)
    else run?.awaited.child(`child ${workflow._tag} ${id}`, events)
    return yield* json.result.read(result.json)
  })
  return {
    // TypeScript cannot see that `discard` decides about the type of the result.
    execute: execute as WorkflowEngine.Encoded["execute"],
    poll: Effect.fnUntraced(function* (workflow, id) {
      const result = yield* poll(keyOf(workflow._tag, id))
      if (typeof result === "string") return Option.none()
      return Option.some(yield* Json.ofWorkflow(workflow).result.read(result.json))
    }),
    awaitComplete: (workflow, id) => Effect.asVoid(awaitResult(keyOf(workflow._tag, id), true)),
  }
}

const deferring = ({ group }: Shared): Part<"deferredResult" | "deferredDone" | "scheduleClock"> => ({
  deferredResult: Effect.fnUntraced(function* (deferred) {
    const { executionId, workflow } = yield* WorkflowEngine.WorkflowInstance
    const [execution, name] = [keyOf(workflow._tag, executionId), stepName.deferred(deferred.name)]
    const run = yield* runOf(execution)
    const json = yield* run?.deferred(name) ?? ask(group.ReadStep({ execution, name }))
    return json === null ? Option.none() : Option.some(yield* Json.ofDeferreds.read(json))
  }),
  deferredDone: Effect.fnUntraced(function* ({ deferredName, executionId, exit, workflowName }) {
    const [execution, name] = [keyOf(workflowName, executionId), stepName.deferred(deferredName)]
    // A run that is lost must not decide a race.
    const run = yield* runOf(execution)
    const ticket = run?.lease.ticket ?? null
    const isJob = isDurable(deferredName)
    const what = `${isJob ? "the result of job" : "the value of deferred"} "${deferredName}"`
    const place = { what, beside: [execution, name] }
    const resolve = (json: string) =>
      ask(
        orOlder(group.Resolve({ execution, name, json, ticket }), () =>
          group.Complete({ step: { execution, name, json }, ticket })),
      )
    const written = yield* Effect.exit(Json.ofDeferreds.write(exit, place))
    if (Exit.isSuccess(written)) return yield* run?.replay.step(resolve(written.value)) ?? resolve(written.value)
    // A value that is too long leaves the deferred open for a shorter one. But nobody will send one for a job or a race.
    if (isJob || ticket !== null) yield* resolve(yield* Json.ofActivities.write(written, place))
    if (!isJob) yield* written
  }),
  scheduleClock: Effect.fnUntraced(function* (workflow, { clock, executionId }) {
    const [execution, name] = [keyOf(workflow._tag, executionId), stepName.deferred(clock.deferred.name)]
    if ((yield* runOf(execution))?.lease.steps.has(name)) return
    const step = { execution, name, json: yield* Json.ofDeferreds.write(Exit.void, { what: "a timer", beside: [] }) }
    yield* ask(group.SetTimer({ step, afterMs: toMs(clock.duration) }))
  }),
})

const make = Effect.fnUntraced(function* (options: SharedOptions) {
  const shared = yield* makeShared(options)
  const resume = (interruption: Interruption) => (workflow: Workflow.Any, id: string) =>
    ask(shared.group.Resume({ key: keyOf(workflow._tag, id), interruption }))
  const engine: WorkflowEngine.WorkflowEngine["Service"] = WorkflowEngine.makeUnsafe({
    register: (workflow, code) =>
      Effect.provideService(serve(shared, workflow, code), WorkflowEngine.WorkflowEngine, engine),
    ...starting(shared),
    ...deferring(shared),
    activityExecute: (activity, attempt) =>
      Effect.flatMap(
        currentRun,
        (run) =>
          run?.activity(activity, attempt) ??
            Effect.die(new Error(`run the activity "${activity.name}" inside a workflow`)),
      ),
    resume: resume("none"),
    interrupt: resume("safe"),
    interruptUnsafe: resume("unsafe"),
  })
  return engine
})

const forms: Forms<SharedOptions> = {
  lease: "duration",
  retention: "duration",
  concurrency: "number",
  terminationTimeout: "duration",
}

/**
 * Keeps the progress of workflows in the group. Every process that registers a workflow runs its executions. An execution
 * ends once. An activity runs again only if its result was not saved.
 */
export const layer = (
  options: SharedOptions = {},
): Layer.Layer<WorkflowEngine.WorkflowEngine, never, ReplicatedClient> => {
  checkOptions("WorkflowEngine.layer", options, forms)
  return Layer.effect(WorkflowEngine.WorkflowEngine, inFlatMemory(make(options)))
}
