/** Long payloads and results on their way between a worker and the nodes. */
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

/** A piece ends within one of these characters. */
const long = "😀".repeat(700_000)
const retried = probe((_, attempt) => attempt < 3 ? Effect.fail("again") : Effect.void)
const ofRetried = room([untaken(retried.job)])

inCluster("each attempt gets the whole of a long payload, and no call takes it through the log", function* () {
  const client = yield* ReplicatedClient
  const lengths: Array<number> = []
  const call: typeof client.call = (request) =>
    Effect.tap(client.call(request), (answer) => Effect.sync(() => lengths.push(JSON.stringify(answer).length)))
  const counted: typeof client.call = (request) => request.procedure === "_claim" ? call(request) : client.call(request)
  yield* Effect.provideService(startProcess("worker", ofRetried), ReplicatedClient, {
    ...client,
    call: counted,
    partitions: undefined,
  })
  yield* retried.enqueue([long], { name: "long" })
  yield* Effect.sleep("5 seconds")
  expect([1, 2, 3].map((attempt) => retried.events.includes(`end ${long} ${attempt}`))).toEqual([true, true, true])
  expect(lengths.length).toBeGreaterThanOrEqual(3)
  expect(Math.max(...lengths)).toBeLessThan(2000)
}, { services: [ofRetried, inbox()] })
