import { expect, it } from "@effect/vitest"
import { Clock, Effect, Exit, Fiber, Option, Schedule, Schema } from "effect"
import { Activity, DurableClock, DurableDeferred, Workflow, WorkflowEngine } from "effect/workflow"
import { spawn } from "../../src/testing/builtin/stores/Process.ts"
import { inGroup, open } from "./group.ts"
import { causeOf, diary, engine, execute, grant, runner, start, Trip, Visa } from "./trips.ts"

it.effect(
  "a long timer fires on time after its runner and the leader were killed",
  inGroup(function* (group) {
    const code = () => Effect.as(DurableClock.sleep({ name: "wait", duration: 65_000 }), "awake")
    const [first, sinceMs] = [yield* runner(code), yield* Clock.currentTimeMillis]
    yield* first.run(start)
    yield* Effect.delay(Effect.andThen(first.kill, group.killLeader), 2000)
    yield* (yield* runner(code)).run(execute())
    expect((yield* Clock.currentTimeMillis) - sinceMs).toBeCloseTo(65_000, -2)
  }),
)

it.effect(
  "a deferred wakes a child and its parent, though everything dies right after its completion",
  inGroup(function* (group) {
    const code = (id: string) => id === "1" ? execute("child") : DurableDeferred.await(Visa)
    const [first, caller] = [yield* runner(code), yield* spawn(engine)]
    yield* Effect.andThen(first.run(start), first.kill)
    yield* Effect.all([
      caller.run(grant("yes", "child")),
      caller.run(grant("no", "child")),
      caller.kill,
      group.restartAll,
    ])
    const result = yield* (yield* runner(code)).run(Effect.delay(Trip.poll("1"), 3000))
    expect(result).toEqual(Option.some(new Workflow.Complete({ exit: Exit.succeed("yes") })))
  }),
)

it.effect(
  "a deferred counts if it is completed before the start, or while the execution suspends",
  inGroup(function* () {
    const { run } = yield* runner(() =>
      Effect.andThen(Effect.addFinalizer(() => Effect.sleep(500)), DurableDeferred.await(Visa))
    )
    expect(yield* run(Effect.andThen(grant("early", "2"), execute("2")))).toBe("early")
    yield* run(Effect.andThen(start, grant("late")))
    expect(yield* Effect.timeout(run(execute()), 1000)).toBe("late")
  }),
)

it.effect(
  "a deferred wins its race against a slow activity at once",
  inGroup(function* () {
    const effects = [DurableDeferred.await(Visa), diary().step("queue", 60_000)] as const
    const { run } = yield* runner(() =>
      DurableDeferred.raceAll({ name: "race", success: Schema.String, error: Schema.Never, effects })
    )
    yield* run(Effect.andThen(start, grant("yes")))
    expect(yield* Effect.timeout(run(execute()), 10)).toBe("yes")
  }),
)

it.effect(
  "an interruption runs the compensations once, and reaches the child",
  inGroup(function* () {
    const { booking, noted } = diary()
    const { run } = yield* runner((id) =>
      id === "1" ? Effect.andThen(booking, execute("child")) : DurableDeferred.await(Visa)
    )
    yield* run(Effect.andThen(start, Trip.interrupt("1")))
    for (const id of ["1", "child"]) expect(Exit.hasInterrupts(yield* run(Effect.exit(execute(id))))).toBe(true)
    expect(noted).toEqual(["book", "cancel"])
  }),
)

it.effect(
  "an unsafe interruption stops an activity, and runs the compensations",
  inGroup(function* () {
    const { booking, noted, step } = diary()
    const { run } = yield* runner(() => Effect.andThen(booking, step("queue", 60_000)))
    yield* run(
      Effect.andThen(start, WorkflowEngine.WorkflowEngine.use(({ interruptUnsafe }) => interruptUnsafe(Trip, "1"))),
    )
    expect(Exit.hasInterrupts(yield* Effect.timeout(run(Effect.exit(execute())), 10))).toBe(true)
    expect(noted).toEqual(["book", "queue", "cancel"])
  }),
)

it.effect(
  "an execution that suspends on a failure waits until it is resumed",
  inGroup(function* () {
    let runs = 0
    const { run } = yield* runner(
      () => ++runs === 1 ? Effect.fail("no") : Effect.succeed("yes"),
      {},
      Trip.annotate(Workflow.SuspendOnFailure, true),
    )
    yield* run(Effect.all([start, grant("unrelated"), Effect.sleep(2000)]))
    expect(runs).toBe(1)
    expect(yield* run(Effect.andThen(Trip.resume("1"), execute()))).toBe("yes")
  }),
)

it.effect(
  "errors, defects and results that break their Schema reach the caller",
  inGroup(function* () {
    const { run } = yield* runner((id) =>
      id === "empty" ? Effect.succeed("") : Activity.make({
        name: "try",
        success: Schema.String,
        error: Schema.String,
        execute: id === "error" ? Effect.fail("sold out") : Effect.die(new Error("on fire")),
      })
    )
    expect(yield* run(Effect.flip(execute("error")))).toBe("sold out")
    expect(yield* run(causeOf("defect"))).toContain("on fire")
    expect(yield* run(causeOf("empty"))).toContain("length of at least 1")
  }),
)

it.effect(
  "an execution waits through an outage of its group",
  inGroup(function* (group) {
    const { run } = yield* runner(() => diary().step("pay", 500))
    const result = yield* Effect.forkChild(run(execute()))
    yield* Effect.all([Effect.delay(group.killAll, 100), Effect.delay(group.restartAll, "20 seconds")])
    expect(yield* Fiber.join(result)).toBe("pay 1")
  }),
)

it.effect(
  "a result is dropped after its retention, but a parent remembers that of its child",
  inGroup(function* () {
    const { step } = diary()
    const { run } = yield* runner((id) =>
      id === "1" ? Effect.tap(execute("child"), DurableDeferred.await(Visa)) : step("pay")
    )
    yield* run(start)
    expect(yield* run(Effect.delay(execute("child"), "59 seconds"))).toBe("pay 1")
    expect(yield* run(Effect.delay(execute("child"), "2 seconds"))).toBe("pay 2")
    expect(yield* run(Effect.andThen(grant("yes"), execute()))).toBe("pay 1")
  }),
)

it.effect.each([1, 6, 12, 14])(
  "a caller is interrupted when its engine shuts down: seed %i",
  (seed) =>
    inGroup(function* () {
      const caller = yield* Effect.scoped(Effect.gen(function* () {
        const { execute } = yield* open(WorkflowEngine.WorkflowEngine, engine)
        return yield* Effect.tap(Effect.forkDetach(execute(Trip, { executionId: "1", payload: {} })), Effect.sleep(100))
      }))
      expect(Exit.hasInterrupts(yield* Effect.timeout(Fiber.await(caller), 10))).toBe(true)
    }, seed)(),
)

const nap = (name: string) => DurableClock.sleep({ name, duration: 100 })

it.effect.each([1, 2, 3, 4, 5, 6])(
  "a timer beside an activity, or inside one, neither delays it nor makes it run again: seed %i",
  (seed) =>
    inGroup(function* () {
      const { noted, step } = diary()
      const napping = Activity.make({
        name: "napping",
        execute: Effect.andThen(Effect.sync(() => noted.push("nap")), nap("inside")),
      })
      const branches = [Effect.andThen(step("pack", 50), step("pay", 1000)), Effect.andThen(nap("beside"), napping)]
      const { run } = yield* runner(() => Effect.as(Effect.all(branches, { concurrency: 2 }), "done"))
      yield* Effect.timeout(run(execute()), 1060)
      expect(noted).toEqual(["pack", "pay", "nap"])
    }, seed)(),
)

it.effect(
  "compensations run in order through a timer, also if an interruption meets a failure",
  inGroup(function* () {
    const { booking, noted, step } = diary()
    const paying = Workflow.withCompensation(
      step("pay", 500),
      () =>
        Effect.asVoid(
          Effect.andThen(DurableClock.sleep({ name: "wait", duration: 100, inMemoryThreshold: 0 }), step("refund")),
        ),
    )
    const { run } = yield* runner(() => Effect.andThen(Effect.all([booking, paying]), Effect.fail("sold out")))
    yield* run(Effect.andThen(start, Trip.interrupt("1")))
    expect(yield* Effect.timeout(run(Effect.flip(execute())), 1000)).toBe("sold out")
    expect(noted).toEqual(["book", "pay", "refund", "cancel"])
  }),
)

it.effect(
  "a retry with a delay does not interrupt the code, so an order that succeeds is not refunded",
  inGroup(function* () {
    const { noted, step } = diary()
    const once = Effect.flatMap(Activity.CurrentAttempt, (attempt) => attempt === 1 ? Effect.fail("busy") : Effect.void)
    const ship = Activity.make({ name: "ship", error: Schema.String, execute: once })
    const { run } = yield* runner(() =>
      ship.pipe(
        Activity.retry({ schedule: Schedule.spaced(1000) }),
        Effect.onError(() => step("refund")),
        Effect.as("shipped"),
      )
    )
    expect([yield* run(execute()), noted]).toEqual(["shipped", []])
  }),
)

it.effect(
  "an activity continues the trace of the caller, also in another process and after a suspension",
  inGroup(function* () {
    const traceId = Effect.map(Effect.orDie(Effect.currentSpan), (span) => span.traceId)
    const traced = Activity.make({ name: "trace", success: Schema.String, execute: traceId })
    yield* runner(() => Effect.andThen(DurableClock.sleep({ name: "wait", duration: "2 minutes" }), traced))
    const [own, seen] = yield* (yield* spawn(engine)).run(Effect.withSpan(Effect.all([traceId, execute()]), "request"))
    expect(seen).toBe(own)
  }),
)
