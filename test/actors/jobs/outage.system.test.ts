/** Pauses end by the date, and those that end together hold up nobody else. */
import { expect } from "@effect/vitest"
import { Duration, Effect, Schedule, Schema } from "effect"
import { Job } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"
import { entries, hall, inCluster, run, textsOf } from "../fixture.ts"
import { probe, reporting } from "./fixture.ts"

const Costly = Schema.String.check(Schema.makeFilter((text) => (busyFor(text === "costly" ? 40 : 0), true)))
const paused = Job.make("Mail", {
  ...{ payload: Costly, success: Schema.String, retry: Schedule.spaced("100 seconds") },
  run: (text) => text === "costly" ? Effect.fail("down") : Effect.succeed("done"),
})
inCluster("a claim checks no payload, even if many pauses have ended during an outage", function* () {
  for (let count = 0; count < 140; count++) yield* run(() => paused.enqueue("costly"))
  const { crash, nodes, restart } = yield* Effect.delay(TestCluster, "30 seconds")
  yield* Effect.forEach(nodes, crash)
  yield* Effect.delay(Effect.forEach(nodes, restart), "2 minutes")
  const enqueued = Effect.delay(run(() => paused.enqueue("good"), { ...hall, name: "yard" }), "3 seconds")
  expect(Duration.toMillis((yield* Effect.timed(enqueued))[0])).toBeLessThan(3500)
  expect(yield* Effect.delay(textsOf("ann"), "2 seconds")).toEqual(["good: done"])
  const attempts = (yield* Effect.delay(entries, "40 seconds")).map(({ progress }) => progress?.attempts)
  expect(attempts).toEqual(Array(140).fill(2))
}, { services: reporting(paused), timeLimits: true })

const hourly = probe((_, attempt) => attempt === 1 ? Effect.fail("down") : Effect.void, {
  retry: Schedule.spaced("1 hour"),
})
inCluster("a pause ends when the date jumps past it", function* () {
  yield* Effect.andThen(hourly.enqueue(["mail"]), Effect.sleep("3 seconds"))
  yield* TestCluster.skip("30 days")
  expect(yield* textsOf("ann")).toEqual(["mail: done"])
}, { services: reporting(hourly.job) })
