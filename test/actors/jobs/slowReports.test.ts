/** One worker reports for many actors, over one connection. */
import { expect } from "@effect/vitest"
import { Array as Arr, Effect, Schema } from "effect"
import { Job } from "@synod/synod"
import { busyFor } from "@synod/synod/testing"
import { entries, hall, inbox, inCluster, room, run } from "../fixture.ts"
import { probe, startProcess, untaken } from "./fixture.ts"

const Heavy = Job.make("Heavy", {
  payload: Schema.Int,
  success: Schema.Int.check(Schema.makeFilter(() => (busyFor(150), true))),
  concurrency: 100,
  run: Effect.succeed,
})
const light = probe(() => Effect.void)
const service = room([untaken(Heavy), untaken(light.job)], { onResult: { Heavy: () => Effect.void } })

inCluster("the job of another actor does not wait for a row of slow reports", function* () {
  yield* startProcess("worker", service)
  yield* run(() => Effect.forEach(Arr.range(1, 40), (n) => Heavy.enqueue(n), { discard: true }))
  yield* Effect.sleep("1 second")
  yield* light.enqueue(["other"], {}, { ...hall, name: "other" })
  yield* Effect.sleep("2 seconds")
  const left = (yield* entries).map(({ procedure }) => procedure)
  expect([left.includes("Heavy"), left.includes("Probe")]).toEqual([true, false])
}, { services: [service, inbox()], timeLimits: true })
