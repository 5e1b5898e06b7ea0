/**
 * Lets an actor start a workflow. It stands apart from `Job`, so that a web page bundles no workflow engine.
 *
 * @module
 */
import { Effect, Schedule, type Schema } from "effect"
import type { Workflow } from "effect/workflow"
import { Starter } from "../effect/workflow/Starter.ts"
import * as WorkflowEngine from "../effect/workflow/WorkflowEngine.ts"
import * as Job from "./Job.ts"
import { Waiting } from "./jobs/Waiting.ts"

/**
 * A job that starts a workflow, and waits for its result. Some process must run the workflow's Layer. Up to 256 are under way
 * at once, apart from those that are suspended. Cancelling the job ends only the wait.
 */
export const make = <
  const Name extends string,
  Payload extends Workflow.AnyStructSchema & Schema.Codec<unknown, unknown>,
  Success extends Schema.Codec<unknown, unknown>,
  Error extends Schema.Codec<unknown, unknown>,
>(
  workflow: Workflow.Workflow<Name, Payload, Success, Error>,
): Job.Job<Name, Payload["Type"], Success["Type"], Error["Type"]> =>
  Job.make<Name, Payload["Type"], unknown, Success["Type"], Error["Type"]>(workflow._tag, {
    payload: workflow.payloadSchema,
    success: workflow.successSchema,
    error: workflow.errorSchema,
    timeout: Infinity,
    // A workflow retries by itself, and keeps its result.
    retry: Schedule.recurs(0),
    concurrency: 256,
    run: (payload) =>
      Waiting.use(({ begin, hasWaited }) =>
        workflow.execute(payload).pipe(
          Effect.provideService(Starter, { isStarted: hasWaited, onSuspended: begin }),
          Effect.provide(WorkflowEngine.layer()),
        )
      ),
  })
