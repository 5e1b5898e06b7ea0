/**
 * Days of workflows: runners come and go, while the nodes of their group fail too.
 *
 * @module
 */
import { Effect, Layer, Schedule, Schema } from "effect"
import { Activity, DurableClock, Workflow, WorkflowEngine } from "effect/workflow"
import { layer } from "../../../effect/workflow/WorkflowEngine.ts"
import { Workflows } from "../../../services/stores/workflow/service.ts"
import { ofService } from "../../campaign/services/subject.ts"
import type { MakeWorkload } from "../../campaign/services/Workload.ts"
import type { Setup, Subject } from "../../campaign/Subject.ts"
import { Nemesis } from "../../simulation/mod.ts"
import { factsOf, injectFault, spawn } from "./Process.ts"
import { ofWorkflows, repeated } from "./situations.ts"

const leaseMs = 1500

const Sample = Workflow.make("Errand", {
  payload: { id: Schema.String, hasChild: Schema.Boolean },
  success: Schema.String,
  idempotencyKey: ({ id }) => id,
})

/** `Sample.execute` computes its id by a promise, which a simulation cannot wait for. */
const execute = (id: string, { discard = false, hasChild = true } = {}) =>
  WorkflowEngine.WorkflowEngine.use(({ execute }) =>
    execute(Sample, { executionId: id, payload: { id, hasChild }, discard })
  )

const workload: MakeWorkload = (stage) => {
  const note = factsOf(stage)
  const started: Array<string> = []
  const attempts = new Map<string, number>()
  let count = 0

  /** An activity with another result each time that it runs. */
  const stamp = (name: string) => {
    const attempt = Effect.sync(() => {
      if (attempts.has(name)) stage.situations.reached(repeated)
      attempts.set(name, (attempts.get(name) ?? 0) + 1)
      return `attempt ${attempts.get(name)}`
    })
    const activity = Activity.make({ name, success: Schema.String, execute: Effect.tap(attempt, Effect.sleep(200)) })
    return Effect.map(activity, (result) => note(`the result of activity ${name}`, result))
  }

  const finish = (id: string, hasChild: boolean) =>
    Effect.map(execute(id, { hasChild }), (result) => note(`the result of execution ${id}`, result))

  const runner = Sample.toLayer(Effect.fnUntraced(function* ({ hasChild, id }) {
    yield* stamp(`${id} first`)
    // A short timer fires while its execution suspends.
    yield* DurableClock.sleep({ name: "rest", duration: hasChild ? 300 : 10, inMemoryThreshold: 0 })
    if (hasChild) yield* finish(`${id} child`, false)
    yield* stamp(`${id} last`)
    return `run ${count++}`
  })).pipe(Layer.provideMerge(layer({ lease: leaseMs, terminationTimeout: leaseMs / 5 })))

  const start = Effect.gen(function* () {
    const id = `e${count++}`
    yield* execute(id, { discard: true })
    started.push(id)
    yield* Effect.forkChild(finish(id, true))
  })

  return {
    act: Effect.fnUntraced(function* () {
      const process = yield* spawn(runner)
      yield* process.run(start)
      yield* Effect.forkScoped(Effect.ignore(process.run(Effect.schedule(start, Schedule.spaced(700)))))
      yield* injectFault(process, leaseMs, (fault) => stage.situations.reached(fault))
    }),
    look: Effect.fnUntraced(function* () {
      const process = yield* spawn(runner)
      yield* process.run(Effect.forEach(started, (id) => finish(id, true), { concurrency: "unbounded" }))
    }),
    verdict: () => [],
  }
}

/** More than faults ever move a clock, and less than results are kept. */
const dayMs = 86_400_000

/** A timer that was set while a wall clock was ahead waits for that date. So the last check comes a day later. */
const settlingLater = (setup: Setup): Setup => ({
  ...setup,
  start: (...given) =>
    Effect.map(setup.start(...given), (trial) => {
      const advance = Effect.flatMap(Nemesis.make(trial.cluster), ({ strike }) =>
        Effect.forEach(trial.cluster.nodes, (node) => strike({ _tag: "Jump", node, ms: dayMs })))
      return { ...trial, settle: Effect.scoped(Effect.andThen(Effect.orDie(advance), trial.settle)) }
    }),
})

/** Checks that every execution ends, and that it and each of its activities have one result. `service` can plant a bug. */
export const workflows = (service: typeof Workflows = Workflows): Subject => {
  const subject = ofService(service, { workload, situations: ofWorkflows })
  return { ...subject, draw: Effect.map(subject.draw, settlingLater) }
}
