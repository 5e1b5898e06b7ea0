/** Jobs that wait for workflows which are suspended. */
import { expect } from "@effect/vitest"
import { Array as Arr, Effect, Layer, Result, Schema } from "effect"
import { DurableClock, Workflow } from "effect/workflow"
import { type Actor, Job } from "@synod/synod"
import { WorkflowEngine, WorkflowJob } from "@synod/synod/effect"
import { keyOf } from "../../../src/actors/Outbox.ts"
import * as All from "../../../src/services/stores/queue/all.ts"
import { mencius } from "../../../src/variants/mod.ts"
import { admin, entries, hall, Inbox, inbox, inCluster, room, run, textsOf } from "../fixture.ts"
import { startProcess, untaken } from "./fixture.ts"

const Nap = Workflow.make("Nap", {
  payload: { id: Schema.String, ms: Schema.Int },
  success: Schema.String,
  idempotencyKey: ({ id }) => id,
})
const Napping = WorkflowJob.make(Nap)

/** The ids of the executions that have come to their end. */
const ended: Array<string> = []

/** The ids of those whose compensation has run. */
const undone: Array<string> = []

const nap = Nap.toLayer(Effect.fnUntraced(function* ({ id, ms }) {
  yield* Nap.withCompensation(Effect.void, () => Effect.delay(Effect.sync(() => void undone.push(id)), "2 seconds"))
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
  run(() => Effect.forEach(ids, (id) => Napping.enqueue({ id, ms }, { name: id }), { discard: true }), key)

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

const Rekeyed = Workflow.make("Nap", {
  payload: Nap.payloadSchema,
  success: Schema.String,
  idempotencyKey: ({ id }) => `new ${id}`,
})
inCluster("a job finds its execution after a crash, although a deploy has changed the idempotency key", function* () {
  yield* start(["rekeyed"], 20_000)
  yield* Effect.delay((yield* startProcess("old", apart.services[0])).kill, 1000)
  yield* startProcess("new", programOf(untaken(WorkflowJob.make(Rekeyed))).services[0])
  expect(yield* Effect.delay(textsOf("ann"), "40 seconds")).toEqual(["rekeyed"])
  expect(ended.filter((id) => id === "rekeyed")).toHaveLength(1)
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

const cancel = (id: string) => run(() => Napping.cancel(id))
const cancelled = "its actor has cancelled the job"

inCluster("cancelling a job interrupts its workflow, and the result waits for the compensations", function* () {
  yield* Effect.andThen(start(["asleep"], 20_000), Effect.delay(cancel("asleep"), "1 second"))
  expect(yield* Effect.delay(textsOf("ann"), "1 second")).toEqual([])
  expect(yield* Effect.delay(textsOf("ann"), "3 seconds")).toEqual([cancelled])
  yield* Effect.sleep("30 seconds")
  expect([undone.includes("asleep"), ended.includes("asleep")]).toEqual([true, false])
}, programOf(Napping))

inCluster("a cancel reaches a workflow whose job pauses, but one that has ended keeps its result", function* () {
  yield* Effect.all([start(["paused"], 60_000), start(["early"], 3000)])
  yield* Effect.delay((yield* startProcess("worker", apart.services[0])).stop, 1000)
  yield* Effect.delay(Effect.all([cancel("paused"), cancel("paused"), cancel("early")]), "5 seconds")
  expect(yield* Effect.delay(textsOf("ann"), "1 second")).toEqual([])
  yield* Effect.andThen(startProcess("worker", apart.services[0]), Effect.sleep("70 seconds"))
  expect(yield* textsOf("ann")).toEqual(["early", cancelled])
  expect([undone.includes("paused"), ended.includes("paused")]).toEqual([true, false])
}, apart)

inCluster("a cancel reaches a workflow whose job has lost its worker", function* () {
  yield* start(["orphan"], 60_000)
  yield* Effect.delay((yield* startProcess("worker", apart.services[0])).kill, 1000)
  yield* Effect.andThen(cancel("orphan"), startProcess("next", apart.services[0]))
  expect(yield* Effect.delay(textsOf("ann"), "70 seconds")).toEqual([cancelled])
  expect([undone.includes("orphan"), ended.includes("orphan")]).toEqual([true, false])
}, apart)

inCluster("a job that is cancelled before its first attempt needs no worker, and starts nothing", function* () {
  yield* Effect.andThen(start(["never"], 0), Effect.delay(cancel("never"), "1 second"))
  expect(yield* Effect.delay(textsOf("ann"), "1 second")).toEqual([cancelled])
  yield* Effect.andThen(startProcess("worker", apart.services[0]), Effect.sleep("5 seconds"))
  expect([...undone, ...ended]).not.toContain("never")
}, apart)

inCluster(
  "a job whose workflow is interrupted from outside is cancelled, and so is a later one with its key",
  function* () {
    yield* Effect.andThen(start(["stopped"], 20_000), Effect.sleep("1 second"))
    const id = yield* Nap.executionId({ id: "stopped", ms: 20_000 })
    yield* Effect.andThen(Effect.provide(Nap.interrupt(id), WorkflowEngine.layer()), Effect.sleep("4 seconds"))
    yield* Effect.andThen(start(["stopped"], 20_000), Effect.sleep("1 second"))
    expect(yield* textsOf("ann")).toEqual(Array(2).fill(expect.stringContaining("its workflow was cancelled")))
  },
  programOf(Napping),
)

const discardAll = Effect.gen(function* () {
  const { _discard } = yield* admin
  for (const entry of yield* entries) yield* _discard({ entry: keyOf(entry) })
})

const purgeActor = Effect.gen(function* () {
  const { _purge } = yield* admin
  for (const { actor } of yield* entries) yield* _purge({ actor })
})

const purgeQueue = Effect.forEach(
  ["running", "ready", "delayed"] as const,
  (state) => All.purge({ queue: "job/Nap", state }),
)

const removals = { "messages discard": discardAll, "messages purge": purgeActor, "queues purge": purgeQueue }

for (const [command, remove] of Object.entries(removals)) {
  for (const state of ["runs", "waits"]) {
    const id = `${command} ${state}`
    inCluster(`${command} interrupts the workflow of a job that ${state}, and leaves no result`, function* () {
      const { stop } = yield* startProcess("worker", apart.services[0])
      yield* Effect.andThen(start([id], 20_000), Effect.sleep("1 second"))
      if (state === "waits") yield* stop
      yield* remove
      if (state === "waits") yield* startProcess("next", apart.services[0])
      yield* Effect.sleep("30 seconds")
      expect([undone.includes(id), ended.includes(id)]).toEqual([true, false])
      expect([yield* entries, yield* textsOf("ann")]).toEqual([[], []])
    }, apart)
  }
}

inCluster("a purge in several calls reaches the workflows of jobs that have given up their places", function* () {
  const ids = Arr.makeBy(270, (at) => `many ${at}`)
  yield* Effect.andThen(start(ids, 60_000), Effect.sleep("3 seconds"))
  expect((yield* All.list({ state: "delayed" })).jobs).not.toEqual([])
  const { _purge } = yield* admin
  const [first] = yield* entries
  yield* Effect.repeat(_purge({ actor: first!.actor }), { while: ({ hasMore }) => hasMore })
  expect(yield* Effect.delay(entries, "15 seconds")).toEqual([])
  expect(undone).toEqual(expect.arrayContaining(ids))
}, programOf(Napping))

/** Leaves a job whose workflow sleeps, and no worker. */
const abandon = Effect.fnUntraced(function* (id: string, ms: number) {
  yield* start([id], ms)
  yield* Effect.delay((yield* startProcess("worker", apart.services[0])).stop, 1000)
})

inCluster("a purge drops the result of a workflow that has ended, and that of an earlier cancel", function* () {
  yield* Effect.all([start(["over"], 2000), abandon("twice", 20_000)])
  yield* Effect.delay(Effect.andThen(cancel("twice"), purgeActor), "3 seconds")
  yield* Effect.andThen(startProcess("next", apart.services[0]), Effect.sleep("30 seconds"))
  expect([ended.includes("over"), undone.includes("twice")]).toEqual([true, true])
  expect([yield* entries, yield* textsOf("ann")]).toEqual([[], []])
}, apart)

inCluster("a purge counts a job once while that waits for a worker, and a further discard deletes it", function* () {
  yield* abandon("unserved", 20_000)
  yield* Effect.andThen(purgeActor, Effect.sleep("1 second"))
  expect(yield* All.purge({ queue: "job/Nap", state: "ready" })).toMatchObject({ purged: 0 })
  expect(yield* entries).toHaveLength(1)
  yield* discardAll
  expect(yield* entries).toEqual([])
}, apart)

inCluster("a purged job goes if its worker cannot read it", function* () {
  yield* Effect.andThen(abandon("unreadable", 20_000), purgeActor)
  yield* startProcess("other", room([Job.make("Nap", { payload: Schema.Int, run: () => Effect.void })]))
  expect(yield* Effect.delay(entries, "2 seconds")).toEqual([])
}, apart)

inCluster("where old calls run again, a purge still deletes only the job", function* () {
  yield* Effect.andThen(start(["replayed"], 8000), Effect.delay(purgeActor, "4 seconds"))
  expect(yield* Effect.delay(entries, "12 seconds")).toEqual([])
  expect(ended).toContain("replayed")
}, { ...programOf(Napping), protocol: "mencius", protocols: [mencius] })
