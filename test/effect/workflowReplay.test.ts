/** What a later run of an execution must not do again. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Activity, DurableDeferred } from "effect/workflow"
import { inGroup } from "./group.ts"
import { diary, execute, grant, runner, start, Visa } from "./trips.ts"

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
