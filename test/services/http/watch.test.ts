import { describe, expect, it } from "@effect/vitest"
import { Effect, Fiber, Schema, Stream } from "effect"
import { TestClock } from "effect/testing"
import { Unavailable } from "../../../src/replicated/client/errors.ts"
import * as Client from "../../../src/connect/ReplicatedClient.ts"
import { EventId, eventIdOf, textOf } from "../../../src/services/http/events.ts"
import { make } from "../../../src/services/http/mod.ts"
import { KeyValue } from "../../../src/services/keyvalue/mod.ts"
import { eventsOf, requestOf, served } from "./fixture.ts"

const bodyOf = (event: Record<string, string> | undefined) => JSON.parse(event?.["data"] ?? "null")
const idOf = (event: Record<string, string> | undefined) => event?.["id"] ?? "none"

describe("a watch by HTTP", () => {
  const put = { _tag: "Put", key: "b", value: "2" }

  it.live("sends the changes of each revision once, and continues after the last event received", () =>
    served(({ ask, handle }) =>
      Effect.gen(function* () {
        yield* ask("PUT /v1/kv/a", { value: "1" })
        yield* ask("POST /v1/kv/txn", { conditions: [], then: [put, { _tag: "Delete", key: "a" }] })
        yield* ask("PUT /v1/kv/c", { value: "3" })
        const all = yield* eventsOf(handle, "GET /v1/watch?revision=1", 3)
        expect(all.map((event) => ({ event: event["event"], id: Number(idOf(event)), ...bodyOf(event) })))
          .toMatchObject([
            { event: "changes", id: 1, revision: 1, changes: [{ _tag: "Put", entry: { key: "a" } }] },
            { event: "changes", id: 2, changes: [{ _tag: "Put" }, { _tag: "Deleted", key: "a" }] },
            { event: "changes", id: 3, changes: [{ entry: { key: "c" } }] },
          ])
        // Nodes of the first release sent plain revisions.
        for (const id of ["2", idOf(all[1])]) {
          expect(yield* eventsOf(handle, "GET /v1/watch?revision=1", 1, { "last-event-id": id })).toEqual([all[2]])
        }
        expect(yield* eventsOf(handle, "GET /v1/watch?prefix=c&revision=1", 1)).toEqual([all[2]])
        const [a] = yield* eventsOf(handle, "GET /v1/watch?key=a&revision=2", 1)
        expect(bodyOf(a)).toEqual({ revision: 2, changes: [{ _tag: "Deleted", key: "a" }] })
      })
    ))

  it.live("starts with an id from which a browser can continue, even before the first write", () =>
    served(({ ask, handle }) =>
      Effect.gen(function* () {
        const begin = Effect.map(eventsOf(handle, "GET /v1/watch?key=a", 1, {}, "id"), ([event]) => idOf(event))
        const first = yield* begin
        yield* ask("PUT /v1/kv/a", { value: "1" })
        const second = yield* begin
        yield* ask("PUT /v1/kv/a", { value: "2" })
        const next = (id: string) =>
          Effect.map(eventsOf(handle, "GET /v1/watch?key=a", 1, { "last-event-id": id }), ([event]) =>
            bodyOf(event).changes[0].entry.value)
        expect([yield* next(first), yield* next(second)]).toEqual(["1", "2"])
      })
    ))

  it.live("ends at the replica when nobody reads it any more", () =>
    served(({ ask, handle, replica }) =>
      Effect.gen(function* () {
        yield* ask("PUT /v1/kv/a", { value: "1" })
        yield* eventsOf(handle, "GET /v1/watch?revision=1", 1)
        yield* Effect.repeat(Effect.yieldNow, { until: () => replica.watching === 0, times: 1000 })
        expect(replica.watching).toBe(0)
      })
    ))

  it.live("says which changes are still kept, with an id from which to continue after a new read", () =>
    served(({ ask, handle, replica }) =>
      Effect.gen(function* () {
        replica.machine.limits = { ...replica.machine.limits, historyCalls: 2 }
        for (let value = 0; value < 5; value++) yield* ask("PUT /v1/kv/a", { value: `${value}` })
        const [event] = yield* eventsOf(handle, "GET /v1/watch?revision=1", 1)
        expect(event).toMatchObject({ event: "compacted", data: expect.stringContaining('"first":4') })
        yield* ask("PUT /v1/kv/a", { value: "after" })
        const [next] = yield* eventsOf(handle, "GET /v1/watch?revision=1", 1, { "last-event-id": idOf(event) })
        expect(bodyOf(next)).toMatchObject({ revision: 6, changes: [{ entry: { value: "after" } }] })
        // A watch that starts exactly at the first kept change misses nothing.
        expect(yield* eventsOf(handle, "GET /v1/watch?revision=5", 1)).toMatchObject([{ event: "changes" }])
        expect(yield* eventsOf(handle, "GET /v1/watch?revision=4", 1)).toMatchObject([{ event: "compacted" }])
      })
    ))

  it.live("continues for a quiet key, however many changes of other keys are no longer kept", () =>
    served(({ ask, handle, replica }) =>
      Effect.gen(function* () {
        replica.machine.limits = { ...replica.machine.limits, historyCalls: 2 }
        const [begun] = yield* eventsOf(handle, "GET /v1/watch?key=quiet", 1, {}, "id")
        for (let value = 0; value < 9; value++) yield* ask(`PUT /v1/kv/busy${value % 3}`, { value: `${value}` })
        yield* ask("PUT /v1/kv/quiet", { value: "news" })
        const resume = (keys: string) => eventsOf(handle, `GET /v1/watch?${keys}`, 1, { "last-event-id": idOf(begun) })
        for (const keys of ["key=quiet", "prefix=qu"]) {
          expect(bodyOf((yield* resume(keys))[0])).toMatchObject({ changes: [{ entry: { value: "news" } }] })
        }
        expect(yield* resume("prefix=busy")).toMatchObject([{ event: "compacted" }])
      })
    ))

  it.live("reports that the cluster was restored from a backup, even after its revisions have caught up", () =>
    served(({ ask, handle, replica }) =>
      Effect.gen(function* () {
        yield* ask("PUT /v1/kv/a", { value: "1" })
        const backup = replica.contents
        for (const value of ["2", "3"]) yield* ask("PUT /v1/kv/a", { value })
        const all = yield* eventsOf(handle, "GET /v1/watch?revision=1", 3)
        const resume = (id: string) => eventsOf(handle, "GET /v1/watch?key=a", 1, { "last-event-id": id })
        replica.restoreFrom(backup)
        const isVoid = [{ event: "compacted", data: expect.stringMatching(/because of a restore: read the state/) }]
        for (const id of [idOf(all[2]), "3", "999999999999999999999"]) expect(yield* resume(id)).toMatchObject(isVoid)
        for (const value of ["other 2", "other 3", "other 4"]) yield* ask("PUT /v1/kv/a", { value })
        for (const event of all.slice(1)) expect(yield* resume(idOf(event))).toMatchObject(isVoid)
        const [next] = yield* resume(idOf(all[0]))
        expect(bodyOf(next)).toMatchObject({ changes: [{ entry: { value: "other 2" } }] })
      })
    ))
})

it.effect("a stream of events sends a comment every 15 seconds, with the latest id", () =>
  Effect.gen(function* () {
    const parts = Stream.concat(
      Stream.make({ id: "1" }, { id: "2" }),
      Stream.fromEffect(Effect.as(Effect.sleep("40 seconds"), { id: "3", event: "changes", data: "{}" })),
    )
    const all = yield* Effect.forkChild(Stream.runCollect(textOf(parts)), { startImmediately: true })
    yield* Effect.repeat(TestClock.adjust("10 seconds"), { times: 4 })
    const comment = ":\nid: 2\n\n"
    expect(yield* Fiber.join(all)).toEqual(["id: 1\n\n", comment, comment, "id: 3\nevent: changes\ndata: {}\n\n"])
  }))

describe("the id of an event", () => {
  it("is the revision if it is read as a number, as nodes of the first release do", () => {
    for (const index of [1, 2, 12, 999_999, 2 ** 31, 2 ** 52 + 1, Number.MAX_SAFE_INTEGER - 1]) {
      for (const epoch of [undefined, 0, 1, 2 ** 32 - 1]) {
        const id = eventIdOf({ index, epoch })
        expect(Number(id)).toBe(index)
        expect(Schema.decodeSync(EventId)(id)).toEqual({ index, epoch })
      }
    }
  })

  it("cannot be anything else", () => {
    for (const id of ["", "-1", "a", "1.5", "1.", "1e3", " 1", "1.00000000000000001"]) {
      expect(() => Schema.decodeSync(EventId)(id)).toThrow()
    }
  })
})

it.live("in an outage, an EventSource gets the status 200 and keeps its id, and other clients get 503", () =>
  Effect.gen(function* () {
    const client = { ...yield* Client.make([]), watch: () => Stream.fail(new Unavailable({ problem: "no majority" })) }
    const handle = yield* Effect.provideService(
      make({ readyMade: [KeyValue], own: [] }),
      Client.ReplicatedClient,
      client,
    )
    const accept = "text/event-stream"
    for (const what of ["GET /v1/watch", "GET /v1/services/KeyValue/watch"]) {
      expect((yield* Effect.promise(() => handle(requestOf(what)))).status).toBe(503)
      const { headers, status } = yield* Effect.promise(() => handle(requestOf(what, undefined, { accept })))
      expect([status, headers.get("content-type")]).toEqual([200, accept])
      expect(yield* eventsOf(handle, what, 1, { accept, "last-event-id": "7" })).toMatchObject([{
        id: "7",
        event: "ended",
      }])
    }
  }))
