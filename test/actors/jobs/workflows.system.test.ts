/** Jobs that wait for workflows which are suspended. */
import { expect } from "@effect/vitest"
import { Array as Arr, Effect, Layer, Result, Schema } from "effect"
import { DurableClock, Workflow } from "effect/workflow"
import type { Actor } from "@synod/synod"
import { WorkflowEngine, WorkflowJob } from "@synod/synod/effect"
import { hall, Inbox, inbox, inCluster, room, run, textsOf } from "../fixture.ts"
import { startProcess, untaken } from "./fixture.ts"

const Nap = Workflow.make("Nap", {
  payload: { id: Schema.String, ms: Schema.Int },
  success: Schema.String,
  idempotencyKey: ({ id }) => id,
})
const Napping = WorkflowJob.make(Nap)

/** The ids of the executions that have come to their end. */
const ended: Array<string> = []

const nap = Nap.toLayer(Effect.fnUntraced(function* ({ id, ms }) {
  if (ms > 0) yield* DurableClock.sleep({ name: "nap", duration: ms, inMemoryThreshold: 0 })
  ended.push(id)
  return id
}))

const programOf = (job: typeof Napping, retention: WorkflowEngine.Options["retention"] = "1 day") => {
  const onResult = {
    Nap: ({ result }: Actor.JobResult<unknown, string>) =>
      Inbox.send("ann").Put({ text: Result.getOrElse(result, ({ message }) => message) }),
  }
  const singletons = { workflows: () => Layer.build(Layer.provide(nap, WorkflowEngine.layer({ retention }))) }
  return { services: [room([job], { onResult }), inbox()] as const, singletons }
}

const start = (ids: ReadonlyArray<string>, ms: number, key = hall) =>
  run(() => Effect.forEach(ids, (id) => Napping.enqueue({ id, ms }), { discard: true }), key)

inCluster("more sleeping workflows than places hold up no other, and each result arrives", function* () {
  const sleepers = Arr.makeBy(270, (at) => `sleeper ${at}`)
  yield* Effect.andThen(start(sleepers, 12_000), Effect.sleep("3 seconds"))
  yield* Effect.andThen(start(["quick"], 0, { ...hall, name: "attic" }), Effect.sleep("1 second"))
  expect(yield* textsOf("ann")).toEqual(["quick"])
  yield* Effect.sleep("25 seconds")
  expect((yield* textsOf("ann")).toSorted()).toEqual(["quick", ...sleepers].toSorted())
}, programOf(Napping))

const apart = programOf(untaken(Napping))
inCluster("a job whose workflow sleeps outlives any number of orderly restarts of its worker", function* () {
  yield* start(["long"], 60_000)
  for (let restarts = 0; restarts < 25; restarts++) {
    yield* Effect.delay((yield* startProcess("worker", apart.services[0])).stop, 1000)
  }
  yield* Effect.andThen(startProcess("worker", apart.services[0]), Effect.sleep("40 seconds"))
  expect(yield* textsOf("ann")).toEqual(["long"])
}, apart)

const forgetful = programOf(untaken(Napping), "1 minute")
inCluster("a workflow does not run again if its result is purged while its job pauses", function* () {
  yield* start(["purged"], 5000)
  yield* Effect.delay((yield* startProcess("worker", forgetful.services[0])).stop, 1000)
  yield* Effect.sleep("3 minutes")
  yield* Effect.andThen(startProcess("worker", forgetful.services[0]), Effect.sleep("10 seconds"))
  expect(yield* textsOf("ann")).toEqual([expect.stringContaining("purged before its result was read")])
  expect(ended.filter((id) => id === "purged")).toHaveLength(1)
}, forgetful)
