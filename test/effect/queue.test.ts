import { expect, it } from "@effect/vitest"
import { Cause, Clock, Duration, Effect, Fiber, Layer, Option, Schedule, Schema } from "effect"
import { PersistedQueue } from "effect/persistence"
import { spawn } from "../../src/effect/simulation/Process.ts"
import { PersistedQueueStore } from "../../src/effect/mod.ts"
import { inGroup } from "./group.ts"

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
  inGroup(function* () {
    const [a, b, c] = [yield* worker, yield* worker, yield* worker]
    yield* a.run(offer("x"))
    yield* Effect.forkChild(a.run(take(Effect.never)))
    expect(yield* Effect.delay(b.run(isEmpty), 10)).toBe(true)
    yield* a.kill
    let isTaken = false
    yield* Effect.forkChild(b.run(take(Effect.andThen(Effect.sync(() => isTaken = true), Effect.never))))
    yield* Effect.delay(b.kill, 1010)
    expect([isTaken, yield* c.run(isEmpty)]).toEqual([true, true])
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
  "an element of another Schema fails, and the next one is taken",
  inGroup(function* () {
    const { run } = yield* worker
    yield* run(
      Effect.flatMap(PersistedQueue.make({ name: "jobs", schema: Schema.Int }), (queue) => queue.offer(7, { id: "7" })),
    )
    yield* run(offer("x"))
    expect(yield* run(take())).toBe("x #1 after 0")
  }),
)

it.effect(
  "a lease that nobody could renew is refused",
  inGroup(function* () {
    const cause = yield* Effect.flip(Effect.sandbox(Layer.build(PersistedQueueStore.layer({ lease: 5 }))))
    expect(Cause.pretty(cause)).toContain(`"lease" is 5 ms, too short to renew in time: set 100 ms or more`)
  }),
)
