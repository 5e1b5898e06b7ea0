/** A workflow whose code each test writes, and processes that run it. */
import { Cause, Effect, Layer, Schema, type Scope } from "effect"
import { Activity, DurableDeferred, Workflow, WorkflowEngine } from "effect/workflow"
import * as Synod from "../../src/effect/mod.ts"
import { spawn } from "../../src/testing/builtin/stores/Process.ts"

export const Trip = Workflow.make("Trip", {
  payload: {},
  success: Schema.NonEmptyString,
  error: Schema.String,
  idempotencyKey: () => "",
})
export const Visa = DurableDeferred.make("Visa", { success: Schema.String })

export type Code = Effect.Effect<
  string,
  string,
  WorkflowEngine.WorkflowEngine | WorkflowEngine.WorkflowInstance | Scope.Scope
>

export const engine = Synod.WorkflowEngine.layer({ retention: "1 minute" })

/** The Layer of a process that runs trips. */
export const running = (code: (id: string) => Code, options: Synod.WorkflowEngine.Options = {}, workflow = Trip) =>
  Layer.provideMerge(
    workflow.toLayer((_, id) => code(id)),
    Synod.WorkflowEngine.layer({ retention: "1 minute", ...options }),
  )
export const runner = (...asked: Parameters<typeof running>) => spawn(running(...asked))

/** `Trip.execute` computes its id by a promise, which a simulation cannot wait for. */
export const execute = (executionId = "1", discard = false) =>
  WorkflowEngine.WorkflowEngine.use(({ execute }) => execute(Trip, { executionId, payload: {}, discard }))
export const start = Effect.andThen(execute("1", true), Effect.sleep(100))

export const grant = (value: string, executionId = "1") =>
  DurableDeferred.succeed(Visa, {
    token: DurableDeferred.tokenFromExecutionId(Visa, { workflow: Trip, executionId }),
    value,
  })

/** Activities that note when they start. */
export const diary = () => {
  const noted: Array<string> = []
  const step = (name: string, ms = 0) =>
    Activity.make({
      name,
      success: Schema.String,
      execute: Effect.suspend(() => Effect.as(Effect.sleep(ms), `${name} ${noted.push(name)}`)),
    })
  const booking = Workflow.withCompensation(step("book"), () => Effect.asVoid(step("cancel")))
  return { noted, step, booking }
}

/** Why an execution has failed, in words. */
export const causeOf = (id = "1") => Effect.map(Effect.flip(Effect.sandbox(execute(id))), Cause.pretty)
