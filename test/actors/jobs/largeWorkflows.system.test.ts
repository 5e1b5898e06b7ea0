/** Jobs whose workflows have a value that is too large for the engine. */
import { expect } from "@effect/vitest"
import { Effect, Layer, Result, Schema } from "effect"
import { Activity, Workflow } from "effect/workflow"
import type { Actor, JobFailed } from "@synod/synod"
import { WorkflowEngine, WorkflowJob } from "@synod/synod/effect"
import { LimitExceeded } from "../../../src/services/LimitExceeded.ts"
import { Inbox, inbox, inCluster, room, run, textsOf } from "../fixture.ts"

const large = "x".repeat(1_100_000)

const Grow = Workflow.make("Grow", {
  payload: { part: Schema.String, padding: Schema.String },
  success: Schema.String,
  error: Schema.String,
  idempotencyKey: ({ part }) => part,
})
const Growing = WorkflowJob.make(Grow)

const grow = Grow.toLayer(({ part }) => {
  switch (part) {
    case "result":
      return Effect.succeed(large)
    case "error":
      return Effect.fail(large)
    case "activity":
      return Effect.as(Activity.make({ name: "grow", success: Schema.String, execute: Effect.succeed(large) }), "done")
    default:
      return Effect.die(new LimitExceeded({ what: "a count", given: 2, least: 0, most: 1, cure: "ask for less" }))
  }
})

const describe = (failure: string | JobFailed) =>
  typeof failure === "string" ? "a declared error" : `${failure.reason}: ${failure.message}`

const onResult = {
  Grow: ({ result }: Actor.JobResult<unknown, string, string>) =>
    Inbox.send("ann").Put({ text: Result.getOrElse(result, describe) }),
}

const program = {
  services: [room([Growing], { onResult }), inbox()],
  singletons: { workflows: () => Layer.build(Layer.provide(grow, WorkflowEngine.layer())) },
}

const endingsOf = (part: string) =>
  Effect.andThen(
    run(() => Growing.enqueue({ part, padding: part === "payload" ? large : "" })),
    Effect.delay(textsOf("ann"), "3 seconds"),
  )

for (const part of ["payload", "result", "error", "activity"]) {
  inCluster(`the job of a workflow whose ${part} is too large says so in its reason`, function* () {
    expect(yield* endingsOf(part)).toEqual([expect.stringMatching(/^TooLarge: the length of .*at most 1 MiB/)])
  }, program)
}

inCluster("the job of a workflow that dies of another limit has no reason", function* () {
  expect(yield* endingsOf("other")).toEqual([expect.stringMatching(/^undefined: a count must be/)])
}, program)
