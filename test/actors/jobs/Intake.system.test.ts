/** A job whose `concurrency` is higher than a cluster may bear. */
import { expect, it } from "@effect/vitest"
import { Array as Arr, Effect } from "effect"
import { ReplicatedClient } from "@synod/synod"
import { Intake, minAttempts } from "../../../src/actors/jobs/Intake.ts"
import { inbox, inCluster, room } from "../fixture.ts"
import { probe, startProcess, untaken } from "./fixture.ts"

const sleepers = probe(() => Effect.never, { concurrency: 20_000 })
const service = room([untaken(sleepers.job)])

inCluster("a worker takes more attempts only while their renewals are quick", function* () {
  const client = yield* ReplicatedClient
  let delayMs = 300
  const call: typeof client.call = (request) =>
    Effect.delay(client.call(request), request.procedure === "_renew" ? delayMs : 0)
  yield* Effect.provideService(startProcess("worker", service), ReplicatedClient, { ...client, call })
  yield* sleepers.enqueue(Arr.makeBy(minAttempts + 10, String))
  yield* Effect.sleep("7 seconds")
  expect(sleepers.seen.most).toBe(minAttempts)
  delayMs = 0
  yield* Effect.sleep("9 seconds")
  expect(sleepers.seen.most).toBe(minAttempts + 10)
}, { services: [service, inbox()] })

it("slow renewals halve the limit, down to its minimum", () => {
  const intake = new Intake()
  let nowMs = 0
  const limitAfter = (ms: number) => {
    const { room } = intake
    Arr.makeBy(room, () => intake.began())
    intake.renewed(ms, nowMs)
    intake.renewed(0, nowMs += 3000)
    Arr.makeBy(room, () => intake.ended())
    return intake.room
  }
  expect(Arr.makeBy(16, () => limitAfter(5)).at(-1)).toBe(3072)
  expect([500, 2000, 2000].map(limitAfter)).toEqual([3072, 1536, minAttempts])
})
