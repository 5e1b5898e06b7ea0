/** Jobs that their actor cancels, or that an operator cancels or discards. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestActor } from "@synod/synod/testing"
import { maxJobsPerName, maxWeightPerName } from "../../../src/actors/limits.ts"
import { keyOf } from "../../../src/actors/Outbox.ts"
import * as Queues from "../../../src/services/stores/queue/all.ts"
import { admin, entries, hall, inbox, inCluster, room, run, textsOf } from "../fixture.ts"
import { probe, reporting, startProcess, untaken } from "./fixture.ts"

/** Attempts at "slow…" never end by themselves, and take two seconds to stop. */
const act = (text: string) =>
  text.startsWith("slow") ? Effect.onInterrupt(Effect.never, () => Effect.sleep("2 seconds")) : Effect.void

const own = probe(act)
inCluster(
  "a cancelled attempt is interrupted, and its result and the next job wait until it has stopped",
  function* () {
    yield* own.enqueue(["slow", "skipped", "next"], { orderBy: 1 })
    yield* Effect.sleep("1 second")
    yield* run(() => Effect.andThen(own.job.cancel("slow"), own.job.cancel("skipped")))
    yield* Effect.sleep("1900 millis")
    expect([own.events, yield* textsOf("ann")]).toEqual([["begin slow 1"], ["skipped: Cancelled"]])
    yield* Effect.sleep("200 millis")
    expect(own.events).toEqual(["begin slow 1", "stop slow 1", "begin next 1", "end next 1"])
    expect([yield* textsOf("ann"), yield* entries]).toEqual([
      ["skipped: Cancelled", "slow: Cancelled", "next: done"],
      [],
    ])
  },
  { services: reporting(own.job) },
)

const lingering = probe((text) =>
  text === "slow" ? Effect.onInterrupt(Effect.never, () => Effect.sleep("40 seconds")) : Effect.void
)
inCluster("an attempt keeps its lease while its finalizers run", function* () {
  yield* lingering.enqueue(["slow", "next"], { orderBy: 1 })
  yield* Effect.delay(run(() => lingering.job.cancel("slow")), "1 second")
  yield* Effect.sleep("41 seconds")
  expect(lingering.events).toEqual(["begin slow 1", "stop slow 1", "begin next 1", "end next 1"])
}, { services: reporting(lingering.job) })

const silent = probe(act)
const silentProgram = reporting(untaken(silent.job))
inCluster("if the worker of a cancelled job is silent, the next job waits for its lease", function* () {
  const first = yield* startProcess("first", silentProgram[0])
  yield* silent.enqueue(["slow", "next"], { orderBy: 1 })
  yield* Effect.andThen(Effect.sleep("1 second"), first.kill)
  yield* Effect.andThen(startProcess("second", silentProgram[0]), run(() => silent.job.cancel("slow")))
  yield* Effect.sleep("13 seconds")
  expect(yield* textsOf("ann")).toEqual([])
  yield* Effect.sleep("2 seconds")
  expect(yield* textsOf("ann")).toEqual(["slow: Cancelled", "next: done"])
}, { services: silentProgram })

const operated = probe(act)
inCluster("an operator's discard and cancel interrupt too, and only the cancel has a result", function* () {
  yield* operated.enqueue(["slow a", "slow b", "next"], { orderBy: 1 })
  const [first, second] = yield* Effect.delay(entries, "1 second")
  yield* (yield* admin)._discard({ entry: keyOf(first!) })
  yield* Effect.delay(Queues.cancel({ queue: "job/Probe", id: second!.id! }), "2200 millis")
  yield* Effect.sleep("2200 millis")
  expect(operated.events.join()).toBe(
    "begin slow a 1,stop slow a 1,begin slow b 1,stop slow b 1,begin next 1,end next 1",
  )
  expect(yield* textsOf("ann")).toEqual(["slow b: Cancelled", "next: done"])
}, { services: reporting(operated.job) })

const { enqueue, job } = probe(act)
const other = probe(act, {}, "Other")
it.effect("a name reaches only the jobs of its actor and its kind, and without onResult nothing is left", () =>
  Effect.gen(function* () {
    const { jobs } = yield* TestActor
    yield* enqueue(["a", "b"], { name: "x" })
    yield* Effect.all([enqueue(["c"], { name: "xy" }), enqueue(["d"], { name: "x" }, { ...hall, name: "attic" })])
    yield* other.enqueue(["e"], { name: "x" })
    yield* run(() =>
      Effect.all([job.cancel("x"), job.cancel("none"), job.enqueue("f", { name: "x" })], { discard: true })
    )
    const left = [...yield* jobs(job), ...yield* jobs(other.job)].map(({ payload }) => payload)
    expect(left.sort()).toEqual(["c", "d", "e", "f"])
  }).pipe(Effect.provide(TestActor.layer({ services: [room([job, other.job])] }))))

const crowd = probe(() => Effect.void)
inCluster("an actor has no more jobs with one name than one run can cancel", function* () {
  yield* crowd.enqueue(Array.from({ length: maxJobsPerName }, () => "a"))
  expect(yield* Effect.flip(crowd.enqueue(["a"]))).toMatchObject({
    code: "NoRoom",
    message: expect.stringContaining('name "a"'),
  })
  expect((yield* Effect.flip(crowd.enqueue(Array(maxJobsPerName + 1).fill("c")))).message).toContain("will not help")
  yield* crowd.enqueue(["b"])
}, { services: reporting(untaken(crowd.job)) })

const dying = probe(() => Effect.die("a bug"))
inCluster("a job that was set aside leaves its name to later ones", function* () {
  yield* Effect.andThen(dying.enqueue(["a"]), Effect.sleep("1 second"))
  yield* dying.enqueue(Array(1000).fill("a"), { orderBy: 1 })
  expect(yield* Effect.flip(dying.enqueue(Array(1000).fill("a")))).toMatchObject({ code: "NoRoom" })
}, { services: [room([dying.job]), inbox()] })

const heavy = probe(() => Effect.void)
inCluster("fewer jobs can share a name if they are large, whatever their order", function* () {
  const enqueue = (count: number) => heavy.enqueue(Array(count).fill("x".repeat(maxWeightPerName / 4)), { name: "big" })
  expect((yield* Effect.flip(enqueue(5))).message).toContain("will not help")
  yield* heavy.enqueue(Array(20).fill("small"), { name: "big" })
  yield* enqueue(4)
  expect(yield* Effect.flip(enqueue(1))).toMatchObject({
    code: "NoRoom",
    message: expect.stringContaining('name "big"'),
  })
}, { services: reporting(untaken(heavy.job)) })

const wordy = probe(() => Effect.void)
inCluster("the name of a job takes room as its payload does", function* () {
  const name = "x".repeat(maxWeightPerName / 4)
  yield* wordy.enqueue(Array(4).fill("small"), { name })
  expect(yield* Effect.flip(wordy.enqueue(["small"], { name }))).toMatchObject({ code: "NoRoom" })
}, { services: reporting(untaken(wordy.job)) })
