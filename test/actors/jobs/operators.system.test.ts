/** What operators see of jobs, and what they can mend. */
import { expect } from "@effect/vitest"
import { Effect, Schedule, Schema } from "effect"
import { Job } from "@synod/synod"
import * as Synod from "@synod/synod/effect"
import type { Cursor } from "../../../src/model/Table.ts"
import * as All from "../../../src/services/stores/queue/all.ts"
import { Queues } from "../../../src/services/stores/queue/service.ts"
import { entries, inbox, inCluster, room, textsOf } from "../fixture.ts"
import { probe, reporting, startProcess, untaken } from "./fixture.ts"

const queue = "job/Probe"

const act = (text: string) => text === "down" ? Effect.fail(text) : text === "bug" ? Effect.die(text) : Effect.never
const shown = probe(act, { concurrency: 1, retry: Schedule.spaced("1 hour") })
inCluster("the commands of queues count, list, show, retry and purge the jobs of actors too", function* () {
  yield* (yield* Queues.client).Add({
    queue: "mail",
    id: "m",
    json: "1",
    isNamed: false,
    delayMs: 0,
    replacesEnded: false,
  })
  for (const text of ["down", "bug", "long", "waits"]) yield* Effect.andThen(shown.enqueue([text]), Effect.sleep(300))
  const { tallies } = yield* (yield* Synod.Queues.client).Count({})
  expect(tallies.map(({ count, queue, state }) => `${queue} ${state} ${count}`).sort())
    .toEqual([...["delayed", "failed", "ready", "running"].map((state) => `${queue} ${state} 1`), "mail ready 1"])
  const { jobs } = yield* All.list({})
  const paged: Array<string> = []
  for (let after: Cursor | null | undefined = undefined; after !== null;) {
    const page: Effect.Success<ReturnType<typeof All.list>> = yield* All.list({ limit: 1, ...after && { after } })
    paged.push(...page.jobs.map(({ id }) => id))
    after = page.next
  }
  expect([paged, jobs.length]).toEqual([jobs.map(({ id }) => id), 5])
  const named = (wanted: string) => ({ queue, id: jobs.findLast(({ state }) => state === wanted)!.id })
  const delayed = yield* All.show(named("delayed"))
  expect([delayed, JSON.parse(delayed.json!)]).toMatchObject([{ attempts: 1, lastError: "down" }, { payload: "down" }])
  expect(yield* Effect.flip(All.retry(named("running")))).toMatchObject({ _tag: "WrongJobState" })
  expect(yield* Effect.flip(All.show({ queue, id: "none" }))).toMatchObject({ _tag: "JobNotFound" })
  for (const state of ["ready", "running"] as const) {
    expect(yield* All.purge({ queue, state })).toMatchObject({ purged: 1 })
  }
  yield* Effect.all([All.retry(named("delayed")), All.retry(named("failed")), Effect.sleep(500)])
  expect(shown.events.slice(5).sort()).toEqual([
    "begin bug 1",
    "begin down 2",
    "end bug 1",
    "end down 2",
    "stop long 1",
  ])
}, { services: [room([shown.job]), inbox()] })

const newer = probe(() => Effect.void)
const program = reporting(untaken(newer.job))
inCluster("a job that a worker cannot read is listed as stuck, and costs no attempt", function* () {
  const older = Job.make("Probe", { payload: Schema.Int, run: () => Effect.void })
  const { stop } = yield* startProcess("older", room([older]))
  yield* Effect.andThen(newer.enqueue(["a"]), Effect.sleep("2 seconds"))
  expect(yield* entries).toMatchObject([{
    fault: { error: expect.stringContaining("in a worker") },
    progress: { attempts: 0 },
  }])
  yield* Effect.all([stop, startProcess("newer", program[0]), Effect.sleep("2 seconds")])
  expect([newer.events, yield* textsOf("ann")]).toEqual([["begin a 1", "end a 1"], ["a: done"]])
}, { services: program })

inCluster("a worker that cannot read a job lets another worker go first", function* () {
  yield* startProcess("older", room([Job.make("Probe", { payload: Schema.Int, run: () => Effect.void })]))
  yield* Effect.andThen(newer.enqueue(["b"]), Effect.sleep("2 seconds"))
  yield* Effect.andThen(startProcess("newer", program[0]), Effect.sleep("5 seconds"))
  expect(yield* textsOf("ann")).toEqual(["b: done"])
}, { services: program })

const large = probe((text) => Effect.succeed(text === "large" ? "値".repeat(350_000) : undefined))
inCluster("a result that is too large ends its job once, and names the limit", function* () {
  yield* Effect.andThen(large.enqueue(["large", "next"], { orderBy: 1 }), Effect.sleep("1 second"))
  expect(large.events).toEqual(["begin large 1", "end large 1", "begin next 1", "end next 1"])
  expect(yield* entries).toMatchObject([{ fault: { error: expect.stringContaining("above the limit of 1 MiB") } }])
}, { services: [room([large.job]), inbox()] })

const ordered = probe(() => Effect.void)
inCluster("a purge in several calls spares the jobs that it has made ready", function* () {
  for (let orderBy = 0; orderBy < 300; orderBy++) yield* ordered.enqueue(["first", "second"], { orderBy })
  const first = yield* Effect.delay(All.purge({ queue, state: "ready" }), 100)
  const second = yield* Effect.delay(All.purge({ queue, state: "ready", beforeMs: first.beforeMs! }), 100)
  expect([first.hasMore, first.purged + second.purged, second.hasMore]).toEqual([true, 300, false])
}, { services: [room([untaken(ordered.job)]), inbox()] })
