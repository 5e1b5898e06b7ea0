/** Attempts that block their process for a while. */
import { expect, it } from "@effect/vitest"
import { Duration, Effect } from "effect"
import { busyFor } from "@synod/synod/testing"
import { stallMsOfNode } from "../../../src/actors/jobs/Runner.ts"
import { inCluster, textsOf } from "../fixture.ts"
import { probe, reporting } from "./fixture.ts"

for (const [when, wait] of [["at their start", Effect.void], ["after a wait", Effect.sleep(1000)]] as const) {
  const { enqueue, events, job } = probe(() => Effect.map(wait, () => busyFor(3000)))
  inCluster(`many attempts that block briefly ${when} lose no lease`, function* () {
    yield* enqueue([..."abcdefghijklmnop"])
    yield* Effect.sleep("90 seconds")
    expect([(yield* textsOf("ann")).length, events.filter((event) => !event.endsWith(" 1"))]).toEqual([16, []])
  }, { services: reporting(job) })
}

it("a node may stand still for an attempt's timeout, but an endless one does not turn its watchdog off", () => {
  const timeouts = [Duration.seconds(2), Duration.seconds(40), Duration.days(30), Duration.infinity]
  expect(timeouts.map(stallMsOfNode)).toEqual([15_000, 40_000, 60_000, 60_000])
})

const steps = probe((text) =>
  Effect.forEach(Array(text === "long" ? 1000 : 0), () => Effect.sync(() => busyFor(25)), { discard: true })
)

inCluster("an attempt of many short steps keeps its lease, and lets other jobs pass", function* () {
  yield* steps.enqueue(["long"])
  yield* Effect.delay(steps.enqueue(["empty"]), "1 second")
  yield* Effect.sleep("1 second")
  expect(yield* textsOf("ann")).toHaveLength(1)
  yield* Effect.sleep("60 seconds")
  expect([(yield* textsOf("ann")).length, steps.events.filter((event) => !event.endsWith(" 1"))]).toEqual([2, []])
}, { services: reporting(steps.job) })

const step = Effect.sync(() => busyFor(10))
const forkings = {
  "four at a time": Effect.replicateEffect(step, 1000, { concurrency: 4 }),
  "all at once": Effect.replicateEffect(step, 1000, { concurrency: "unbounded" }),
  "each with a timeout": Effect.replicateEffect(Effect.ignore(Effect.timeout(step, "1 minute")), 1000),
}
for (const [how, long] of Object.entries(forkings)) {
  const forking = probe((text) => text === "long" ? Effect.asVoid(long) : Effect.replicateEffect(Effect.sleep(5), 10))
  inCluster(`an attempt that runs short steps ${how} lets other jobs pass`, function* () {
    yield* forking.enqueue(["long"])
    yield* Effect.delay(forking.enqueue(["waits"]), "1 second")
    yield* Effect.sleep("1500 millis")
    expect(yield* textsOf("ann")).toEqual([expect.stringContaining("waits")])
    yield* Effect.sleep("30 seconds")
    expect([(yield* textsOf("ann")).length, forking.events.filter((event) => !event.endsWith(" 1"))]).toEqual([2, []])
  }, { services: reporting(forking.job) })
}

const coarse = probe(
  (text) =>
    Effect.forEach(
      Array(text === "waits" ? 5 : 20),
      () => text === "waits" ? Effect.sleep(1) : Effect.sync(() => busyFor(100)),
      { discard: true },
    ),
  { concurrency: 17 },
)

inCluster(
  "beside many attempts that compute, another one waits for single steps, and not for whole rounds",
  function* () {
    yield* coarse.enqueue([..."abcdefghijklmnop"])
    yield* Effect.delay(coarse.enqueue(["waits"]), "5 seconds")
    yield* Effect.sleep("2500 millis")
    expect(yield* textsOf("ann")).toHaveLength(1)
  },
  { services: reporting(coarse.job) },
)
