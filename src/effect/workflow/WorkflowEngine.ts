/**
 * Effect's `WorkflowEngine` on a Synod group. It needs no Effect Cluster.
 *
 * @module
 */
import { type Duration, Effect, Exit, Layer, Option } from "effect"
import { type Workflow, WorkflowEngine } from "effect/workflow"
import type { ReplicatedClient } from "../../replicated/mod.ts"
import { insist, untilClosed } from "../calls.ts"
import * as Signals from "../Signals.ts"
import { keyOf } from "../../services/stores/rows.ts"
import { leaseMsOf, toMs } from "../../services/stores/time.ts"
import { type Interruption, signal, stepName } from "../../services/stores/workflow/Execution.ts"
import * as Json from "./json.ts"
import { currentRun } from "./Run.ts"
import { serve, type Shared } from "./runner.ts"
import { Workflows } from "../../services/stores/workflow/service.ts"
import { withDurableTimers } from "./timers.ts"

/** The options of the engine. */
export interface Options {
  /**
   * How long an execution stays with a runner that has fallen silent. If a process stalls for longer, another one repeats
   * its unfinished activities. Default: 1.5 seconds.
   */
  readonly lease?: Duration.Input
  /**
   * How long the group keeps a result, at least a minute. After that, the same idempotency key starts a new execution.
   * Default: 30 days.
   */
  readonly retention?: Duration.Input
}

type Part<Name extends keyof WorkflowEngine.Encoded> = Pick<WorkflowEngine.Encoded, Name>

/** The engine's interface has no errors. So a call waits through an outage, and any other error is a defect. */
const ask = <A, E extends Error>(call: Effect.Effect<A, E>): Effect.Effect<A> =>
  Effect.flatMap(currentRun, (run) => run?.call(call) ?? Effect.orDie(insist(call)))

/** The current run, if it is one of this execution. */
const runOf = (key: string) => Effect.map(currentRun, (run) => run?.key === key ? run : undefined)

const starting = ({ group, signals }: Shared): Part<"execute" | "poll" | "awaitComplete"> => {
  const poll = (key: string) => ask(group.Poll({ key }))
  const awaitEnd = (key: string) =>
    signals.until(signal.end(key), Effect.map(poll(key), (result) => result?.isFinal ? result : null))
  const execute = Effect.fnUntraced(function* (...[workflow, options]: Parameters<WorkflowEngine.Encoded["execute"]>) {
    const { detached, discard, executionId: id } = options
    const [key, json, run] = [keyOf(workflow._tag, id), Json.ofWorkflow(workflow), yield* currentRun]
    // A parent keeps its own record of a child, since it may outlive the child's result.
    const name = discard ? stepName.childStarted(key) : stepName.childEnded(key)
    const recorded = run?.steps.get(name)
    if (recorded !== undefined) return discard ? undefined : yield* json.result.read(recorded)
    const payload = yield* json.payload.write(options.payload)
    const parent = detached === true ? null : run?.key ?? null
    const known = yield* ask(group.Start({ workflow: workflow._tag, id, payload, parent }))
    if (discard) return yield* Effect.asVoid(run?.record(name, "null") ?? Effect.void)
    // Effect would ask again and again while the execution is suspended. Only a parent or a schedule needs to know of that.
    const needsEnd = options.parent === undefined && workflow.suspendedRetrySchedule === undefined
    const result = known !== null && (known.isFinal || !needsEnd)
      ? known
      : yield* needsEnd ? awaitEnd(key) : signals.until(signal.result(key), poll(key))
    if (result.isFinal && run !== undefined) yield* run.record(name, result.json)
    return yield* json.result.read(result.json)
  })
  return {
    // TypeScript cannot see that `discard` decides about the type of the result.
    execute: execute as WorkflowEngine.Encoded["execute"],
    poll: Effect.fnUntraced(function* (workflow, id) {
      const result = yield* poll(keyOf(workflow._tag, id))
      return result === null ? Option.none() : Option.some(yield* Json.ofWorkflow(workflow).result.read(result.json))
    }),
    awaitComplete: (workflow, id) => Effect.asVoid(awaitEnd(keyOf(workflow._tag, id))),
  }
}

const deferring = ({ group }: Shared): Part<"deferredResult" | "deferredDone" | "scheduleClock"> => ({
  deferredResult: Effect.fnUntraced(function* (deferred) {
    const { executionId, workflow } = yield* WorkflowEngine.WorkflowInstance
    const [execution, name] = [keyOf(workflow._tag, executionId), stepName.deferred(deferred.name)]
    const run = yield* runOf(execution)
    const json = yield* run?.deferred(name) ?? ask(group.Lookup({ execution, name }))
    return json === null ? Option.none() : Option.some(yield* Json.ofDeferreds.read(json))
  }),
  deferredDone: Effect.fnUntraced(function* ({ deferredName, executionId, exit, workflowName }) {
    const [execution, name] = [keyOf(workflowName, executionId), stepName.deferred(deferredName)]
    const step = { execution, name, json: yield* Json.ofDeferreds.write(exit) }
    // A run that is lost must not decide a race.
    const run = yield* runOf(execution)
    yield* ask(group.Complete({ step, ticket: run?.ticket ?? null }))
  }),
  scheduleClock: Effect.fnUntraced(function* (workflow, { clock, executionId }) {
    const [execution, name] = [keyOf(workflow._tag, executionId), stepName.deferred(clock.deferred.name)]
    if ((yield* runOf(execution))?.steps.has(name)) return
    const step = { execution, name, json: yield* Json.ofDeferreds.write(Exit.void) }
    yield* ask(group.SetTimer({ step, afterMs: toMs(clock.duration) }))
  }),
})

/** Callers that wait for a result need time to read it. */
const leastKeptMs = 60_000

const make = Effect.fnUntraced(function* ({ lease = "1500 millis", retention = "30 days" }: Options) {
  const shared: Shared = {
    leaseMs: yield* leaseMsOf("lease", lease),
    keptMs: Math.max(toMs(retention), leastKeptMs),
    group: yield* untilClosed(Workflows.client),
    signals: yield* Signals.make(Workflows),
  }
  const resume = (interruption: Interruption) => (workflow: Workflow.Any, id: string) =>
    ask(shared.group.Resume({ key: keyOf(workflow._tag, id), interruption }))
  const engine: WorkflowEngine.WorkflowEngine["Service"] = WorkflowEngine.makeUnsafe({
    register: (workflow, code) =>
      serve(shared, workflow, code).pipe(
        Effect.provideService(WorkflowEngine.WorkflowEngine, engine),
        withDurableTimers,
      ),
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

/**
 * Keeps the progress of workflows in the group. Every process that registers a workflow runs its executions. An execution
 * ends once. An activity runs again only if its result was not saved.
 */
export const layer = (options: Options = {}): Layer.Layer<WorkflowEngine.WorkflowEngine, never, ReplicatedClient> =>
  Layer.effect(WorkflowEngine.WorkflowEngine, make(options))
