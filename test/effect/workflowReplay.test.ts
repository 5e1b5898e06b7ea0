/** What a later run of an execution must not do again. */
import { expect, it } from "@effect/vitest"
import { Effect, Exit, Schema } from "effect"
import { Activity, DurableDeferred, Workflow, WorkflowEngine } from "effect/workflow"
import { inGroup } from "./group.ts"
import { diary, execute, grant, runner, start, Trip, Visa } from "./trips.ts"

it.effect(
  "an activity that lost a plain race does not start again in the next run",
  inGroup(function* () {
    const { noted, step } = diary()
    const race = Effect.race(step("slow", 5000), Effect.andThen(step("first", 10), step("second", 10)))
    const { run } = yield* runner(() => Effect.andThen(race, DurableDeferred.await(Visa)))
    yield* run(Effect.all([start, grant("yes"), execute()]))
    expect(noted.toSorted()).toEqual(["first", "second", "slow"])
  }),
)

it.effect(
  "neither the result of a durable race nor a deferred that lost it causes another run",
  inGroup(function* () {
    let runs = 0
    const { step } = diary()
    const effects = [DurableDeferred.await(Visa), step("queue", 10)] as const
    const { run } = yield* runner(() =>
      Effect.gen(function* () {
        runs++
        yield* DurableDeferred.raceAll({ name: "race", success: Schema.String, error: Schema.Never, effects })
        yield* Activity.make({ name: "apply", execute: grant("late") })
        return yield* DurableDeferred.await(DurableDeferred.make("Ticket", { success: Schema.String }))
      })
    )
    yield* run(Effect.andThen(start, Effect.sleep(1000)))
    expect(runs).toBe(1)
  }),
)

it.effect(
  "under SuspendOnFailure, an unsafe interruption compensates once",
  inGroup(function* () {
    const { noted, step } = diary()
    const booking = Workflow.withCompensation(step("book"), () => Effect.sync(() => void noted.push("cancel")))
    const code = () => Effect.andThen(booking, step("pack", 5000))
    const { run } = yield* runner(code, {}, Trip.annotate(Workflow.SuspendOnFailure, true))
    yield* run(Effect.andThen(start, WorkflowEngine.WorkflowEngine.use((engine) => engine.interruptUnsafe(Trip, "1"))))
    expect(Exit.hasInterrupts(yield* run(Effect.exit(execute())))).toBe(true)
    expect(noted).toEqual(["book", "pack", "cancel"])
  }),
)
