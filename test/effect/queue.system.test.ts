import { describe, expect, it } from "@effect/vitest"
import { Cause, Clock, Duration, Effect, Fiber, Layer, Option, Schedule, Schema, Stream } from "effect"
import { PersistedQueue } from "effect/persistence"
import { PersistedQueueStore } from "../../src/effect/mod.ts"
import { Queues } from "../../src/services/stores/queue/service.ts"
import { spawn } from "../../src/testing/builtin/stores/Process.ts"
import { counted, inGroup, lacking, open } from "./group.ts"

const worker = spawn(Layer.provideMerge(PersistedQueue.layer, PersistedQueueStore.layer({ lease: 1000 })))
const jobs = PersistedQueue.make({
  name: "jobs",
  schema: Schema.String,
  maxAttempts: 2,
  retrySchedule: Schedule.spaced(300),
})

/** Effect draws an id from real randomness, which a simulation does not have. So each job is its own id. */
const offer = (...[job, options]: Parameters<PersistedQueue.PersistedQueue<string>["offer"]>) =>
  Effect.flatMap(jobs, (queue) => queue.offer(job, { id: job, ...options }))

/** Takes a job, and says which, in which attempt, and after how long. */
const take = (work: Effect.Effect<unknown, string> = Effect.void) =>
  Effect.gen(function* () {
    const sinceMs = yield* Clock.currentTimeMillis
    const taken = yield* (yield* jobs).take((job, { attempts }) => Effect.as(work, `${job} #${attempts}`))
    return `${taken} after ${Math.round(((yield* Clock.currentTimeMillis) - sinceMs) / 10) * 10}`
  })

const show = (id: string) => Effect.flatMap(Queues.client, ({ Show }) => Show({ queue: "jobs", id }))
const lostLeases = counted("synod_queue_lost_leases_total", { queue: "jobs" })

const isEmpty = Effect.map(Effect.timeoutOption(take(), 2500), Option.isNone)

it.effect(
  "offers wake the idle workers of another process at once",
  inGroup(function* () {
    const [a, b] = [yield* worker, yield* worker]
    const taken = yield* Effect.forkChild(b.run(Effect.replicateEffect(take(), 3, { concurrency: 3 })))
    yield* Effect.delay(a.run(Effect.all([offer("late", { delay: 200 }), offer("x"), offer("y")])), 100)
    expect((yield* Fiber.join(taken)).sort()).toEqual(["late #1 after 300", "x #1 after 100", "y #1 after 100"])
  }),
)

it.effect(
  "a queue keeps its order through a restart, and a worker waits through an outage",
  inGroup(function* (group) {
    const { run } = yield* worker
    yield* run(Effect.forEach(["c", "a", "b"], (job) => offer(job)))
    yield* group.killAll
    yield* Effect.forkChild(Effect.delay(group.restartAll, "12 seconds"))
    expect((yield* run(Effect.replicateEffect(take(), 3))).map(([job]) => job)).toEqual(["c", "a", "b"])
  }),
)

it.effect(
  "a failure uses up an attempt, and an interruption does not",
  inGroup(function* () {
    const { run } = yield* worker
    const fail = run(Effect.flip(take(Effect.fail("no"))))
    yield* run(offer("x"))
    yield* run(Effect.timeoutOption(take(Effect.never), 100))
    yield* fail
    expect(yield* run(take())).toBe("x #2 after 300")
    yield* Effect.all([run(offer("y")), fail, fail])
    expect(yield* run(isEmpty)).toBe(true)
  }),
)

it.effect(
  "a job stays with its worker while that lives, and fails once it has killed two",
  inGroup(function* ({ warnings }) {
    const [a, b, c] = [yield* worker, yield* worker, yield* worker]
    yield* a.run(offer("x"))
    yield* Effect.forkChild(a.run(take(Effect.never)))
    expect(yield* Effect.delay(b.run(isEmpty), 10)).toBe(true)
    yield* a.kill
    let isTaken = false
    yield* Effect.forkChild(b.run(take(Effect.andThen(Effect.sync(() => isTaken = true), Effect.never))))
    yield* Effect.delay(b.kill, 1010)
    expect([isTaken, yield* c.run(isEmpty)]).toEqual([true, true])
    const lastError = "its worker fell silent in attempt 2, and lost the lease"
    expect([yield* show("x"), yield* lostLeases]).toMatchObject([{ state: "failed", lastError }, 2])
    expect(warnings).toContain(`job "x" of queue "jobs": ${lastError}`)
  }),
)

it.effect(
  "a worker that stalled cannot give back a job that another one has taken",
  inGroup(function* () {
    const [a, b] = [yield* worker, yield* worker]
    yield* a.run(offer("x"))
    yield* Effect.forkChild(a.run(Effect.timeout(take(Effect.never), 100)))
    yield* Effect.forkChild(Effect.delay(b.run(take(Effect.never)), 20))
    yield* Effect.delay(a.stall(1500), 10)
    expect(yield* a.run(isEmpty)).toBe(true)
  }),
)

it.effect(
  "an id is reserved until the cleanup, or only until its job is done",
  inGroup(function* () {
    const { run } = yield* worker
    const cleanUp = (ms: number) =>
      PersistedQueue.PersistedQueueStore.use(({ cleanup }) =>
        cleanup({ timeToLive: Duration.millis(ms), failedTimeToLive: undefined })
      )
    const [once, again] = [{ id: "1" }, { id: "1", deduplicate: "untilExecuted" }] as const
    const after = <E, R>(...steps: ReadonlyArray<Effect.Effect<unknown, E, R>>) =>
      Effect.andThen(Effect.all(steps), take())
    expect(yield* run(after(offer("a", once), offer("b", again)))).toMatch(/^a/)
    yield* run(cleanUp(1000))
    expect(yield* run(after(offer("c", once), offer("d", again)))).toMatch(/^d/)
    yield* run(cleanUp(0))
    expect(yield* run(after(offer("e", once)))).toMatch(/^e/)
  }),
)

it.effect(
  "an element of another Schema fails with its reason, and the next one is taken",
  inGroup(function* ({ warnings }) {
    const { run } = yield* worker
    yield* run(
      Effect.flatMap(PersistedQueue.make({ name: "jobs", schema: Schema.Int }), (queue) => queue.offer(7, { id: "7" })),
    )
    yield* run(offer("x"))
    expect(yield* run(take())).toBe("x #1 after 0")
    expect(warnings).toEqual([`job "7" of queue "jobs" has failed: this worker cannot decode it`])
    expect(yield* show("7")).toMatchObject({ state: "failed", lastError: expect.stringContaining("Expected string") })
  }),
)

it.effect(
  "a lease that nobody could renew is refused",
  inGroup(function* () {
    const cause = yield* Effect.flip(Effect.sandbox(Layer.build(PersistedQueueStore.layer({ lease: 5 }))))
    expect(Cause.pretty(cause)).toContain(`"lease" is 5 ms, too short to renew in time: set 100 ms or more`)
  }),
)

it.effect(
  "a worker that stalled beyond its lease keeps the job, if no other has taken it",
  inGroup(function* () {
    const a = yield* worker
    yield* a.run(Effect.all([offer("ends"), offer("goes on")]))
    const taken = yield* Effect.forkChild(
      a.run(Effect.all([take(Effect.sleep(100)), take(Effect.sleep(6000))], { concurrency: 2 })),
    )
    yield* Effect.delay(a.stall(2000), 10)
    expect(yield* Effect.delay(a.run(isEmpty), 300)).toBe(true)
    yield* Fiber.join(taken)
    expect([yield* show("ends"), yield* show("goes on"), yield* lostLeases])
      .toMatchObject([{ state: "completed", attempts: 1 }, { state: "completed", attempts: 1 }, 0])
  }),
)

it.effect(
  "by default, a worker keeps its job through a stall of 90 seconds and the death of the leader",
  inGroup(function* (group) {
    const patient = spawn(Layer.provideMerge(PersistedQueue.layer, PersistedQueueStore.layer()))
    const [a, b] = [yield* patient, yield* patient]
    yield* a.run(offer("x"))
    const taken = yield* Effect.forkChild(a.run(take(Effect.sleep("5 minutes"))))
    const other = yield* Effect.forkChild(Effect.delay(b.run(take()), 10))
    yield* Effect.delay(Effect.andThen(a.stall("90 seconds"), group.killLeader), "20 seconds")
    expect(yield* Effect.raceFirst(Fiber.join(taken), Fiber.join(other))).toMatch(/^x #1/)
    expect(yield* show("x")).toMatchObject({ state: "completed", attempts: 1 })
  }),
)

it.effect(
  "delays and retries go by the date, and a job stands in line from the end of its delay",
  inGroup(function* (group) {
    const { run } = yield* worker
    yield* run(Effect.all([offer("retried"), Effect.flip(take(Effect.fail("no")))]))
    yield* run(
      Effect.forEach(
        [["late", 60_000], ["z", 30_000], ["y", 30_000]] as const,
        ([job, delay]) => offer(job, { delay }),
      ),
    )
    yield* run(offer("at once"))
    yield* group.killAll
    yield* Effect.delay(group.restartAll, 61_000)
    const taken = yield* Effect.timeout(run(Effect.replicateEffect(take(), 5)), 10_000)
    expect(taken.map((one) => one.split(" #")[0])).toEqual(["at once", "retried", "z", "y", "late"])
  }),
)

it.effect(
  "a failed attempt is counted, and keeps the start of its reason",
  inGroup(function* () {
    const { run } = yield* worker
    yield* run(Effect.all([offer("x"), Effect.flip(take(Effect.fail("no".repeat(1e6))))]))
    const { lastError, ...job } = yield* show("x")
    expect([job, lastError?.length]).toMatchObject([{ state: "delayed", attempts: 1, json: `"x"` }, 2048])
    expect(lastError).toContain("nono")
    expect(yield* counted("synod_queue_failures_total", { queue: "jobs" })).toBe(1)
  }),
)

it.effect(
  "a value is not escaped twice, and one over the limit gets an error that names it",
  inGroup(function* () {
    const { run } = yield* worker
    const quotes = '"'.repeat(400_000)
    yield* run(offer(quotes, { id: "quotes" }))
    expect((yield* run(take())).startsWith(`${quotes} #1`)).toBe(true)
    expect((yield* Effect.flip(run(offer("x".repeat(1_200_000), { id: "large" })))).message).toMatch(
      /job of queue "jobs".*a call carries at most 1 MiB/,
    )
  }),
)

it.effect(
  "a queue works while some nodes have an older version",
  inGroup(function* () {
    const { run } = yield* lacking("Add", "Claim", "Fail")(worker)
    yield* run(Effect.all([offer("x"), Effect.flip(take(Effect.fail("no")))]))
    expect(yield* run(take())).toBe("x #2 after 300")
  }),
)

describe("The service of queues", () => {
  const add = Effect.fnUntraced(function* (queue: string, ids: ReadonlyArray<string>, delayMs = 0, json = "0") {
    const { Add } = yield* Queues.client
    const one = (id: string) => Add({ queue, id, isNamed: true, json, delayMs, replacesEnded: false })
    yield* Effect.forEach(ids, one, { concurrency: "unbounded" })
  })
  const numbers = (length: number) => Array.from({ length }, (_, id) => `${id}`)
  const claim = (queue: string, maxAttempts = 1) =>
    Effect.flatMap(Queues.client, ({ Claim }) => Claim({ queue, maxAttempts, leaseMs: 1000 }))

  it.effect(
    "lists jobs by queue and state, in pages",
    inGroup(function* () {
      const { List } = yield* Queues.client
      for (const id of ["3", "2", "1"]) yield* add("a", [id])
      yield* Effect.all([add("ab", ["4"]), add("ab", ["5"], 1000), claim("a")])
      const ids = (filter: Parameters<typeof List>[0]) =>
        Stream.runCollect(
          Stream.paginate(filter, (asked) =>
            Effect.map(List({ ...asked, limit: 2 }), ({ jobs, next }) =>
              [[
                jobs.map(({ id }) => id).join(),
              ], Option.map(Option.fromNullOr(next), (after) => ({ ...filter, after }))] as const)),
        )
      expect(yield* ids({})).toEqual(["2,1", "3,5", "4"])
      expect(yield* ids({ queue: "a" })).toEqual(["2,1", "3"])
      expect(yield* ids({ state: "ready" })).toEqual(["2,1", "4"])
      expect(yield* ids({ queue: "ab", state: "delayed" })).toEqual(["5"])
    }),
  )

  it.effect(
    "keeps the last error of a job that it cancels",
    inGroup(function* () {
      const { Cancel, Fail } = yield* Queues.client
      const taken = yield* Effect.andThen(add("jobs", ["x"], 0), claim("jobs"))
      yield* Fail({ ticket: `${taken?.ticket}`, outcome: { _tag: "Retry", delayMs: 1000 }, reason: "Error: no stamp" })
      yield* Cancel({ queue: "jobs", id: "x" })
      expect(yield* show("x")).toMatchObject({ state: "failed", lastError: "cancelled after Error: no stamp" })
    }),
  )

  it.effect(
    "cancels a running job for good, and retries a failed one with all its attempts",
    inGroup(function* () {
      const { Cancel, Retry, Settle } = yield* Queues.client
      const [job, outcome] = [{ queue: "jobs", id: "x" }, { _tag: "Completed" }] as const
      const settle = (taken: { readonly ticket: string } | null) => Settle({ ticket: `${taken?.ticket}`, outcome })
      yield* Effect.andThen(add("jobs", ["x"], 60_000), Retry(job))
      const taken = yield* claim("jobs")
      expect(yield* Effect.flip(Retry(job))).toMatchObject({ _tag: "WrongJobState", state: "running" })
      yield* Effect.andThen(Cancel(job), settle(taken))
      expect(yield* show("x")).toMatchObject({ state: "failed", lastError: "cancelled" })
      yield* Effect.flatMap(Effect.andThen(Retry(job), claim("jobs")), settle)
      expect(yield* Effect.flip(Cancel(job))).toMatchObject({ _tag: "WrongJobState", state: "completed" })
      expect((yield* Effect.flip(show("y")))._tag).toBe("JobNotFound")
    }),
  )

  it.effect(
    "purges in portions, and only what was asked for",
    inGroup(function* () {
      const { Purge } = yield* Queues.client
      yield* Effect.all([add("a", numbers(1001)), add("b", ["old"]), Effect.delay(add("a", ["young"]), 500)])
      expect(yield* Effect.replicateEffect(Purge({ queue: "a", state: "ready", olderThanMs: 400 }), 2))
        .toEqual([{ purged: 1000, hasMore: true }, { purged: 1, hasMore: false }])
      expect([yield* Purge({ state: "failed" }), yield* Purge({ state: "ready" })])
        .toMatchObject([{ purged: 0 }, { purged: 2 }])
    }),
  )

  it.effect(
    "gives up jobs without attempts in portions, and wakes the worker for the rest",
    inGroup(function* () {
      const { List } = yield* Queues.client
      const failed = Effect.map(List({ state: "failed", limit: 1000 }), ({ jobs }) => jobs.length)
      yield* Effect.all([add("jobs", numbers(450)), claim("jobs", 0)])
      expect(yield* failed).toBe(100)
      const store = yield* open(PersistedQueue.PersistedQueueStore, PersistedQueueStore.layer())
      yield* Effect.timeoutOption(store.take({ name: "jobs", maxAttempts: 0, retryDelay: () => Effect.never }), 100)
      expect(yield* failed).toBe(450)
    }),
  )

  it.effect(
    "lets jobs fail and be purged while a node is full",
    inGroup(
      function* () {
        const [{ Purge }, { run }] = [yield* Queues.client, yield* worker]
        const large = (id: string) => add("large", [id], 0, JSON.stringify("x".repeat(200_000)))
        yield* Effect.all([run(offer("x")), large("1"), Effect.sleep(3000)])
        expect((yield* Effect.flip(large("2")))._tag).toBe("Unavailable")
        yield* run(Effect.flip(take(Effect.fail("no"))))
        expect(yield* show("x")).toMatchObject({ state: "delayed", lastError: null })
        yield* Purge({ queue: "large", state: "ready" })
        yield* Effect.delay(large("3"), "30 seconds")
      },
      1,
      { mostBytes: 100_000 },
    ),
  )
})
