import { expect, it } from "@effect/vitest"
import { Array as Arr, Cause, Clock, Effect, Exit, Fiber, Layer, Schedule, Schema } from "effect"
import { PersistedQueue } from "effect/persistence"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import * as Synod from "../../src/effect/mod.ts"
import { Workflows } from "../../src/services/stores/workflow/service.ts"
import { spawn } from "../../src/testing/builtin/stores/Process.ts"
import { counted, inGroup, refusing } from "./group.ts"
import { causeOf, diary, engine, execute, grant, runner, start, Trip, Visa } from "./trips.ts"

const tooLong = "x".repeat(1_100_000)
const limit = "a call carries at most 1 MiB"
const giving = (name: string, value: string) =>
  Activity.make({ name, success: Schema.String, execute: Effect.succeed(value) })
const one = { workflow: "Trip", id: "1" }

it.effect.each(
  [
    ["workflow", Effect.succeed(tooLong)],
    ["activity", giving("export", tooLong)],
    [
      "deferred",
      DurableDeferred.raceAll({
        name: "race",
        success: Schema.String,
        error: Schema.Never,
        effects: [Effect.succeed(tooLong)],
      }),
    ],
    ["workflow", Effect.fail(tooLong)],
    ["activity", giving("translate", "я".repeat(600_000))],
  ] as const,
)(
  "a value of the %s that is too long fails with the limit, after the compensations",
  ([what, code]) =>
    inGroup(function* () {
      const { booking, noted } = diary()
      const { run } = yield* runner(() => Effect.andThen(booking, code))
      expect(yield* run(causeOf())).toMatch(new RegExp(`of ${what} .*${limit}`))
      expect(noted).toEqual(["book", "cancel"])
    })(),
)

it.effect(
  "a deferred stays open after a value that is too long, unless it belongs to a job",
  inGroup(function* () {
    const Job = DurableDeferred.make("DurableQueue/jobs/1", { success: Schema.String })
    const { run } = yield* runner((id) => DurableDeferred.await(id === "1" ? Visa : Job))
    expect(Cause.pretty(yield* run(Effect.flip(Effect.sandbox(grant(tooLong)))))).toContain(limit)
    expect(yield* run(Effect.andThen(grant("short"), execute()))).toBe("short")
    const token = DurableDeferred.tokenFromExecutionId(Job, { workflow: Trip, executionId: "2" })
    yield* run(DurableDeferred.succeed(Job, { token, value: tooLong }))
    expect(yield* run(causeOf("2"))).toContain(limit)
  }),
)

it.effect(
  "a job whose payload is too long fails its workflow with the limit, after the compensations",
  inGroup(function* () {
    const queues = yield* Layer.build(Layer.provide(PersistedQueue.layer, Synod.PersistedQueueStore.layer()))
    const jobs = yield* Effect.provide(
      PersistedQueue.make({ name: "DurableQueue/jobs", schema: Schema.String }),
      queues,
    )
    // As `DurableQueue.process` does. It computes its id by a promise, which a simulation cannot wait for.
    const job = Effect.orDie(Effect.retry(jobs.offer(tooLong, { id: "1" }), Schedule.spaced(500)))
    const { booking, noted } = diary()
    const { run } = yield* runner(() => Effect.as(Effect.andThen(booking, job), "done"))
    expect(yield* Effect.timeout(run(causeOf()), 1000)).toMatch(
      new RegExp(`job of queue "DurableQueue/jobs".*${limit}`),
    )
    expect(noted).toEqual(["book", "cancel"])
  }),
)

it.effect(
  "a value of almost 1 MiB fits although it is all quotes, and so does one that nests deeply",
  inGroup(function* () {
    const quotes = '"'.repeat(520_000)
    const nested = Arr.range(1, 200).reduce((inner: Schema.Json) => [inner], 0)
    const deep = Activity.make({ name: "deep", success: Schema.Json, execute: Effect.succeed(nested) })
    const { run } = yield* runner(() => Effect.andThen(deep, giving("quote", quotes)))
    expect((yield* run(execute())) === quotes).toBe(true)
  }),
)

/** A trip with many steps, which counts the activities that run. */
const long = (steps: number, then: Effect.Effect<string, string>) => {
  const count = { runs: 0 }
  const page = (number: number) =>
    Activity.make({ name: `page ${number}`, execute: Effect.sync(() => void count.runs++) })
  const pages = Effect.forEach(Arr.range(1, steps), page, { concurrency: 200 })
  const rest = DurableClock.sleep({ name: "rest", duration: 100, inMemoryThreshold: 0 })
  return { count, code: () => Effect.andThen(Effect.andThen(pages, rest), then) }
}

it.effect(
  "a history of several pages is read whole, and deleted after a success",
  inGroup(function* () {
    const [group, { code, count }] = [yield* Workflows.client, long(1100, Effect.succeed("done"))]
    const { run } = yield* runner(code)
    expect([yield* run(execute()), count.runs]).toEqual(["done", 1100])
    expect(yield* Effect.delay(group.Steps(one), 1000)).toEqual({ steps: [], hasMore: false })
  }),
)

it.effect(
  "a failure keeps its steps and its reason, and a retry starts it from the beginning",
  inGroup(function* () {
    let isMended = false
    const then = Effect.suspend(() => isMended ? Effect.succeed("done") : Effect.fail("sold out"))
    const [group, { code, count }] = [yield* Workflows.client, long(100, then)]
    const { run } = yield* runner(code)
    yield* run(Effect.flip(execute()))
    expect(yield* group.Show(one)).toMatchObject({ state: "failed", lastError: expect.stringContaining("sold out") })
    expect((yield* group.Steps(one)).steps).toHaveLength(101)
    expect(yield* counted("synod_workflow_failures_total", { workflow: "Trip" })).toBe(1)
    isMended = true
    yield* group.Retry(one)
    expect([yield* run(execute()), count.runs]).toEqual(["done", 200])
    expect((yield* Effect.flip(group.Retry(one))).message).toContain("is completed: there is nothing to retry")
    expect((yield* Effect.flip(group.Cancel({ ...one, id: "2" }))).message).toContain('no execution "2"')
  }),
)

it.effect(
  "lists are paged, and find each state",
  inGroup(function* () {
    const group = yield* Workflows.client
    const codes = {
      running: Effect.never,
      suspended: DurableDeferred.await(Visa),
      completed: Effect.succeed("done"),
      stuck: Effect.fail("no"),
    }
    const code = (id: string) => Object.entries(codes).find(([state]) => id.startsWith(state))?.[1] ?? Effect.never
    const { run } = yield* runner(code, { terminationTimeout: 0 }, Trip.annotate(Workflow.SuspendOnFailure, true))
    for (const id of [...Object.keys(codes), "suspended too"]) {
      yield* run(Effect.andThen(execute(id, true), Effect.sleep(1000)))
    }
    expect((yield* group.List({ workflow: "Trip" })).executions.map(({ id, state }) => id.startsWith(state))).toEqual(
      Arr.replicate(true, 5),
    )
    const first = yield* group.List({ state: "suspended", limit: 1 })
    const second = yield* group.List({ state: "suspended", limit: 1, ...first.next && { after: first.next } })
    expect([first, second]).toMatchObject([
      { executions: [{ id: "suspended", ageMs: expect.closeTo(4000, -2) }] },
      { executions: [{ id: "suspended too" }], next: null },
    ])
  }),
)

it.effect(
  "a cancellation runs the compensations; by force it ends a child that hangs, and the parent hears of it",
  inGroup(function* () {
    const [group, { booking, noted }] = [yield* Workflows.client, diary()]
    const { run } = yield* runner((id) =>
      Effect.andThen(booking, id === "1" ? DurableDeferred.await(Visa) : id === "2" ? execute("hangs") : Effect.never)
    )
    yield* Effect.andThen(run(start), group.Cancel(one))
    expect(Exit.hasInterrupts(yield* run(Effect.exit(execute())))).toBe(true)
    expect([noted.splice(0), (yield* group.Show(one)).state]).toEqual([["book", "cancel"], "cancelled"])
    yield* Effect.andThen(
      run(execute("2", true)),
      Effect.delay(group.Cancel({ ...one, id: "hangs", force: true }), 100),
    )
    expect(yield* run(causeOf("2"))).toContain('"hangs" was interrupted')
    expect(noted).toEqual(["book", "book", "cancel"])
  }),
)

it.effect(
  "purging leaves no row behind, and tells a caller who waits",
  inGroup(function* () {
    const [group, { code }] = [yield* Workflows.client, long(100, Effect.fail("no"))]
    const { run } = yield* runner((id) => id === "1" ? code() : DurableDeferred.await(Visa))
    yield* run(Effect.all([Effect.flip(execute()), grant("early", "never started")]))
    const waiting = yield* Effect.forkChild(run(causeOf("2")))
    yield* Effect.sleep(1000)
    expect(yield* group.Purge({ state: "failed", olderThanMs: 5000 })).toEqual({ purged: 0, hasMore: false })
    for (const state of ["failed", "suspended"] as const) {
      expect(yield* group.Purge({ state })).toEqual({ purged: 1, hasMore: false })
    }
    expect(yield* Fiber.join(waiting)).toContain("was purged")
    expect(yield* Effect.delay(group.PurgeUnstarted({}), 1000)).toEqual({ purged: 1, next: null })
    expect([(yield* group.List({})).executions, (yield* group.Steps(one)).steps]).toEqual([[], []])
  }),
)

it.effect(
  "a runner with a lower retention deletes results that were stored with a higher one",
  inGroup(function* () {
    const code = () => Effect.succeed("done")
    const [before, caller] = [yield* runner(code, { retention: "30 days" }), yield* spawn(engine)]
    yield* Effect.andThen(caller.run(execute()), before.kill)
    yield* runner(code)
    expect(yield* Effect.delay(caller.run(Trip.poll("1")), "55 seconds")).toMatchObject({ _tag: "Some" })
    expect(yield* Effect.delay(caller.run(Trip.poll("1")), "12 seconds")).toMatchObject({ _tag: "None" })
  }),
)

it.effect(
  "a runner that cannot delete old results says so, and tries again",
  inGroup(function* ({ warnings }) {
    yield* refusing("not today", "Purge")(runner(() => Effect.succeed("done")))
    yield* Effect.sleep("7 seconds")
    expect(warnings).toEqual(
      Arr.replicate(expect.stringMatching(/^cannot delete the old results of Trip.*not today/), 2),
    )
  }),
)

it.effect(
  "a suspended execution shows the deferreds, sleeps and children that it waits for",
  inGroup(function* () {
    const waits = [
      DurableDeferred.await(Visa),
      DurableClock.sleep({ name: "rest", duration: "1 hour" }),
      execute("child"),
    ]
    const { run } = yield* runner((id) =>
      id === "1" ? Effect.as(Effect.all(waits, { concurrency: 3 }), "done") : DurableDeferred.await(Visa)
    )
    const untilMs = (yield* Clock.currentTimeMillis) + 3_600_000
    yield* run(start)
    expect((yield* (yield* Workflows.client).Show(one)).waitsFor.toSorted((a, b) => a.name < b.name ? -1 : 1)).toEqual([
      { name: "child Trip child", untilMs: null },
      { name: "deferred DurableClock/rest", untilMs: expect.closeTo(untilMs, -2) },
      { name: "deferred Visa", untilMs: null },
    ])
  }),
)

it.effect(
  "a full group stops handing out executions, still gives the results that it has, and goes on after a purge",
  inGroup(
    function* () {
      const [group, caller] = [yield* Workflows.client, yield* spawn(engine)]
      for (const id of Arr.range(1, 12)) yield* caller.run(execute(`${id}`, true))
      yield* runner(() => Effect.succeed("x".repeat(1_000_000)), { concurrency: 1, retention: "1 day" })
      const waiting = Effect.map(
        Effect.delay(group.List({ state: "ready" }), "25 seconds"),
        ({ executions }) => executions.length,
      )
      expect(yield* waiting).toBeGreaterThan(3)
      expect(yield* Effect.timeout(caller.run(execute("1")), 1000)).toHaveLength(1_000_000)
      yield* group.Purge({ state: "completed" })
      expect(yield* Effect.andThen(waiting, waiting)).toBe(0)
    },
    1,
    { mostBytes: 100_000 },
  ),
)
