/**
 * Lets an actor start a workflow. It stands apart from `Job`, so that a web page bundles no workflow engine.
 *
 * @module
 */
import { Effect, Schedule, type Schema } from "effect"
import type { Workflow } from "effect/workflow"
import { Starter } from "../effect/workflow/Starter.ts"
import * as WorkflowEngine from "../effect/workflow/WorkflowEngine.ts"
import { checkOptions } from "../internal/options.ts"
import type { OfPayload } from "../replicated/machine/deploy/Migration.ts"
import * as Job from "./Job.ts"
import { noteWaiter, Waiting } from "./jobs/Waiting.ts"

/** The options of a job that starts a workflow. */
export interface Options {
  /**
   * The steps that convert the payloads of waiting jobs, the oldest first. An execution that has started keeps its own
   * payload. Default: none.
   */
  readonly migrations?: ReadonlyArray<OfPayload>
}

/**
 * A job that starts a workflow, and waits for its result. Some process must run the workflow's Layer. Up to 256 are under way
 * at once, apart from those that are suspended. Cancelling or purging the job interrupts the workflow.
 */
export const make = <
  const Name extends string,
  Payload extends Workflow.AnyStructSchema & Schema.Codec<unknown, unknown>,
  Success extends Schema.Codec<unknown, unknown>,
  Error extends Schema.Codec<unknown, unknown>,
>(
  workflow: Workflow.Workflow<Name, Payload, Success, Error>,
  options: Options = {},
): Job.Job<Name, Payload["Type"], Success["Type"], Error["Type"]> => {
  checkOptions(`the job "${workflow._tag}"`, options, { migrations: "array" }, "all")
  const attempt = (payload: Payload["Type"], { begin: onSuspended, hasWaited, identify, isCancelled }: Waiting) =>
    workflow.executionId(payload).pipe(
      Effect.flatMap(identify),
      Effect.tap((id) => isCancelled ? workflow.interrupt(id) : Effect.void),
      Effect.map((executionId) => ({ executionId, isStarted: hasWaited || isCancelled, onSuspended })),
      Effect.flatMap((starter) => Effect.provideService(workflow.execute(payload), Starter, starter)),
      Effect.provide(WorkflowEngine.layer()),
    )
  const job = Job.make<Name, Payload["Type"], unknown, Success["Type"], Error["Type"]>(workflow._tag, {
    ...options,
    payload: workflow.payloadSchema,
    success: workflow.successSchema,
    error: workflow.errorSchema,
    timeout: Infinity,
    // A workflow retries by itself, and keeps its result.
    retry: Schedule.recurs(0),
    concurrency: 256,
    run: (payload) => Waiting.use((waiting) => attempt(payload, waiting)),
  })
  noteWaiter(job.worker)
  return job
}
