/** A Schema that a deploy has made endless for one job costs only that job. */
import { expect } from "@effect/vitest"
import { Effect, Schedule, Schema } from "effect"
import { Job } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"
import { entries, hall, inCluster, run, textsOf } from "../fixture.ts"
import { reporting, startProcess, untaken } from "./fixture.ts"

const Strict = Schema.String.check(Schema.makeFilter((text) => (text === "bad" && busyFor(Infinity), true)))

const versionOf = (
  schemas: { payload?: typeof Strict; success?: typeof Strict },
  bad: Effect.Effect<string, string>,
) => {
  const job = Job.make("Mail", {
    ...{ payload: Schema.String, success: Schema.String, ...schemas },
    concurrency: 1,
    retry: Schedule.spaced("10 seconds"),
    run: (text) => text === "bad" ? bad : Effect.succeed("done"),
  })
  const enqueue = (name: string) => run(() => job.enqueue(name), { ...hall, name })
  return { enqueue, services: reporting(untaken(job)) }
}

for (const [stage, bad] of Object.entries({ paused: Effect.fail("down"), lost: Effect.never })) {
  const [before, after] = [versionOf({}, bad), versionOf({ payload: Strict }, bad)]
  inCluster(`a ${stage} job whose payload cannot be checked any more is stuck, and others run`, function* () {
    const { kill } = yield* startProcess("old", before.services[0])
    yield* Effect.andThen(before.enqueue("bad"), Effect.delay(kill, "1 second"))
    yield* (yield* TestCluster).deploy(after.services)
    yield* Effect.delay(startProcess("new", after.services[0]), "40 seconds")
    yield* after.enqueue("good")
    expect(yield* Effect.delay(textsOf("ann"), "10 seconds")).toEqual(["good: done"])
    expect(yield* entries).toMatchObject([{ fault: { wasStopped: true }, progress: { stage: { _tag: "Stuck" } } }])
  }, { services: before.services, timeLimits: true })
}

const [nodes, worker] = [versionOf({ success: Strict }, Effect.never), versionOf({}, Effect.succeed("bad"))]
inCluster("a result that the nodes cannot check in time is set aside, and counts as no failure", function* () {
  yield* Effect.andThen(startProcess("lenient", worker.services[0]), nodes.enqueue("bad"))
  expect(yield* Effect.delay(textsOf("ann"), "20 seconds")).toEqual([])
  expect(yield* entries).toMatchObject([{ kind: "failed", payload: expect.stringContaining('success\\":\\"bad') }])
}, { services: nodes.services, timeLimits: true })
