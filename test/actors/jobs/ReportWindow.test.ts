/** Long results on their way from a worker to the leader. */
import { expect } from "@effect/vitest"
import { Array as Arr, Effect, Semaphore } from "effect"
import { ReplicatedClient } from "@synod/synod"
import { entries, hall, inbox, inCluster, room } from "../fixture.ts"
import { probe, startProcess, untaken } from "./fixture.ts"

const exports = probe((text) => Effect.succeed(text.padEnd(200_000, ".")), { concurrency: 100 })
const service = room([untaken(exports.job)])
const burst = Arr.makeBy(40, (index) => `burst ${index}`)

/** Starts a worker whose calls first wait for `delay`. Returns the actors whose reports have got through. */
const startWorker = Effect.fnUntraced(function* (delay: (json: string) => Effect.Effect<void>) {
  const client = yield* ReplicatedClient
  const reported: Array<string> = []
  const call: typeof client.call = Effect.fnUntraced(function* (request) {
    const json = JSON.stringify(request.payload)
    yield* delay(json)
    if (request.procedure === "_report") reported.push(json.includes("burst") ? "burst" : "other")
    return yield* client.call(request)
  })
  yield* Effect.provideService(startProcess("worker", service), ReplicatedClient, { ...client, call })
  return reported
})

inCluster("on a slow link, the job of another actor passes a burst of long results", function* () {
  const link = yield* Semaphore.make(1)
  const reported = yield* startWorker((json) => link.withPermit(Effect.sleep(Math.ceil(json.length / 2000))))
  yield* exports.enqueue(burst)
  yield* Effect.sleep("300 millis")
  yield* exports.enqueue(["other"], {}, { ...hall, name: "other" })
  yield* Effect.sleep("10 seconds")
  expect([reported.length, yield* entries]).toEqual([41, []])
  expect(reported.indexOf("other")).toBeLessThan(20)
}, { services: [service, inbox()] })

inCluster("long results that get no answer do not keep back those of another actor", function* () {
  const reported = yield* startWorker((json) => json.includes("burst") ? Effect.sleep("1 minute") : Effect.void)
  yield* exports.enqueue(burst)
  yield* Effect.sleep("300 millis")
  yield* exports.enqueue(["other"], {}, { ...hall, name: "other" })
  yield* Effect.sleep("1500 millis")
  expect(reported).toEqual(["other"])
}, { services: [service, inbox()] })
