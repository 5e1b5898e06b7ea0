/** Executions with jobs and children, when an operator retries them and when the group is full. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Schedule, Schema } from "effect"
import { PersistedQueue } from "effect/persistence"
import { DurableDeferred } from "effect/workflow"
import * as Synod from "../../src/effect/mod.ts"
import { Queues } from "../../src/services/stores/queue/service.ts"
import { Workflows } from "../../src/services/stores/workflow/service.ts"
import { inGroup } from "./group.ts"
import { causeOf, diary, execute, grant, runner, start, Trip, Visa } from "./trips.ts"

const one = { workflow: "Trip", id: "1" }

/** Works like `DurableQueue`, which computes its id by a promise that a simulation cannot wait for. */
const printing = Effect.gen(function* () {
  const queues = yield* Layer.build(Layer.provide(PersistedQueue.layer, Synod.PersistedQueueStore.layer()))
  const jobs = yield* Effect.provide(PersistedQueue.make({ name: "DurableQueue/print", schema: Schema.String }), queues)
  const Printed = DurableDeferred.make("DurableQueue/print/job", { success: Schema.String })
  const token = DurableDeferred.tokenFromExecutionId(Printed, { workflow: Trip, executionId: "1" })
  const offer = Effect.orDie(Effect.retry(jobs.offer("ticket", { id: "job" }), Schedule.spaced(500)))
  const count = { jobs: 0 }
  const work = jobs.take(() => DurableDeferred.succeed(Printed, { token, value: `print ${++count.jobs}` }))
  return { count, print: Effect.andThen(offer, DurableDeferred.await(Printed)), worker: Effect.forever(work) }
})

it.effect(
  "a job runs once however often its execution is replayed, and once more after a retry",
  inGroup(function* () {
    const [group, { count, print, worker }] = [yield* Workflows.client, yield* printing]
    const { run } = yield* runner(() =>
      Effect.gen(function* () {
        const printed = yield* print
        if (printed !== "print 1") return printed
        return yield* Effect.flatMap(DurableDeferred.await(Visa), Effect.fail)
      })
    )
    yield* Effect.forkChild(run(worker))
    yield* run(Effect.andThen(start, grant("no visa")))
    expect([yield* run(causeOf()), count.jobs]).toEqual([expect.stringContaining("no visa"), 1])
    yield* group.Retry(one)
    expect([yield* Effect.timeout(run(execute()), 5000), count.jobs]).toEqual(["print 2", 2])
  }),
)

it.effect(
  "an execution that has started offers its job on a full node",
  inGroup(
    function* () {
      const [{ Add }, { print, worker }] = [yield* Queues.client, yield* printing]
      const { run } = yield* runner(() => Effect.andThen(DurableDeferred.await(Visa), print))
      yield* run(start)
      const json = JSON.stringify("x".repeat(200_000))
      const large = (id: string) => Add({ queue: "large", id, isNamed: true, json, delayMs: 0, replacesEnded: false })
      yield* Effect.andThen(large("1"), Effect.sleep(3000))
      expect((yield* Effect.flip(large("2")))._tag).toBe("Unavailable")
      yield* Effect.forkChild(run(worker))
      expect(yield* Effect.timeout(run(Effect.andThen(grant("visa"), execute())), 5000)).toBe("print 1")
    },
    1,
    { mostBytes: 100_000 },
  ),
)

it.effect(
  "a retry starts the descendants over that have failed, once, and keeps those that have succeeded",
  inGroup(function* () {
    const [group, { noted, step }] = [yield* Workflows.client, diary()]
    let isMended = false
    const codes = {
      "1": Effect.andThen(execute("good"), execute("bad")),
      good: step("good"),
      bad: execute("worse"),
      worse: Effect.flatMap(step("worse"), () => isMended ? Effect.succeed("done") : Effect.fail("sold out")),
    }
    const { run } = yield* runner((id) => Effect.map(Reflect.get(codes, id) as typeof codes.bad, String))
    expect(yield* run(causeOf())).toContain("sold out")
    yield* Effect.delay(group.Retry(one), 10)
    expect([yield* run(causeOf()), noted]).toEqual([expect.stringContaining("sold out"), ["good", "worse", "worse"]])
    isMended = true
    yield* Effect.delay(group.Retry(one), 10)
    expect([yield* run(execute()), noted]).toEqual(["done", ["good", "worse", "worse", "worse"]])
  }),
)
