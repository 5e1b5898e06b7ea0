import { describe, expect } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { ReplicatedClient } from "../../../src/connect/ReplicatedClient.ts"
import type { ReplicatedLogService } from "../../../src/protocols/ReplicatedLog.ts"
import * as ClusterVersion from "../../../src/replicated/machine/log/ClusterVersion.ts"
import type { Options } from "../../../src/replicated/replica/options.ts"
import { KeyValue } from "../../../src/services/keyvalue/mod.ts"
import { other, replicaOn, scriptedOn, self, world } from "../fixture.ts"

const mostBytes = 100_000
const value = "x".repeat(10_000)

/** A store on a node with memory for 100,000 bytes, or as `options` say. It keeps no changes for watches. */
const storeOn = Effect.fnUntraced(function* (log: ReplicatedLogService, options: Partial<Options> = {}) {
  const replica = yield* replicaOn(log, { services: [KeyValue], mostBytes, limits: { historyLength: 1 }, ...options })
  const client = yield* Layer.build(ReplicatedClient.layerMemory({ [self]: replica }))
  return yield* Effect.provide(KeyValue.client, client)
})
type Store = Effect.Success<typeof KeyValue.client>

/** Puts values at new keys until the node refuses one. Returns the number of keys, and the refusal. */
const fill = Effect.fnUntraced(function* ({ Put }: Store) {
  for (let keys = 0; keys < 100; keys++) {
    const put = yield* Effect.result(Put({ key: `key ${keys}`, value }))
    if (put._tag === "Failure") return { keys, refusal: put.failure }
  }
  return yield* Effect.die(new Error("nothing was refused"))
})

describe("Replica: a full node", () => {
  world(
    "refuses writes with an error that says how full it is and what to do, but still reads and deletes",
    (log) =>
      Effect.gen(function* () {
        const store = yield* storeOn(log)
        const { keys, refusal } = yield* fill(store)
        // One more call may succeed before the node has counted the one that filled it.
        expect([10, 11]).toContain(keys)
        expect(refusal).toMatchObject({ _tag: "LimitExceeded", most: mostBytes })
        expect(refusal.message).toMatch(
          /^the memory for data on node "a", in bytes, must be 0 to 100000, not \d{6}: delete data that is no longer needed \(synod kv delete, synod workflows purge, synod queues purge\), or give the node more memory \(--max-old-space-size\)$/,
        )
        expect(yield* store.Get({ key: "key 0" })).toMatchObject({ value })
        expect(yield* store.Delete({ key: "key 0" })).toMatchObject({ deleted: true })
        const transaction = { conditions: [], then: [{ _tag: "Delete" as const, key: "key 1" }] }
        expect(yield* store.Transact(transaction)).toMatchObject({ succeeded: true })
      }),
  )

  world("accepts writes again within 20 seconds of a delete", (log) =>
    Effect.gen(function* () {
      const store = yield* storeOn(log)
      const { keys } = yield* fill(store)
      for (let key = 0; key < keys; key++) yield* store.Delete({ key: `key ${key}` })
      yield* Effect.sleep("21 seconds")
      expect(yield* store.Put({ key: "new", value })).toMatchObject({ revision: 2 * keys + 1 })
    }))

  world("does not fill up when the same key is written again and again", (log) =>
    Effect.gen(function* () {
      const store = yield* storeOn(log)
      for (let times = 1; times <= 100; times++) {
        expect(yield* store.Put({ key: "one", value })).toEqual({ revision: times })
      }
    }))

  world(
    "starts with more data than it has room for, as a version without this limit may have left it",
    (log) =>
      Effect.gen(function* () {
        const before = yield* Effect.scoped(Effect.gen(function* () {
          const store = yield* storeOn(log, { mostBytes: Infinity, compactAfterLength: 50_000 })
          for (let key = 0; key < 20; key++) yield* store.Put({ key: `key ${key}`, value })
          return yield* store.Range({})
        }))
        const store = yield* storeOn(log)
        expect(yield* store.Range({})).toEqual(before)
        expect(yield* Effect.flip(store.Put({ key: "key 0", value }))).toMatchObject({ _tag: "LimitExceeded" })
        expect(yield* store.Delete({ key: "key 0" })).toMatchObject({ deleted: true })
      }),
  )

  world("makes the leader refuse writes, whichever node is full", (log) =>
    Effect.gen(function* () {
      let heard = { node: other, keptBytes: 0, mostBytes: 1000, rules: ClusterVersion.latest }
      const store = yield* storeOn(log, { others: Effect.sync(() => [heard]) })
      yield* store.Put({ key: "a", value })
      // The node counts a call just after it has answered it.
      yield* Effect.sleep(1)
      const refusal = yield* Effect.flip(store.Put({ key: "b", value }))
      expect(refusal.message).toMatch(/on node "b", in bytes, must be 0 to 1000, not \d{5}:/)
      heard = { ...heard, mostBytes }
      yield* Effect.sleep("6 seconds")
      yield* store.Put({ key: "b", value })
    }))

  world(
    "does not claim that a call had no effect, unless the client says that this is its first attempt",
    (log) =>
      Effect.gen(function* () {
        const scripted = yield* scriptedOn(log, { mostBytes: 1000, services: [KeyValue] })
        const session = yield* scripted.open
        const put = (request: number) =>
          scripted.call(session, request, "KeyValue.Put", { key: `${request}`, value: "x".repeat(1000) })
        const first = yield* put(0)
        expect(first).toMatchObject({ _tag: "Answered" })
        yield* Effect.sleep(1)
        // This client does not say that this is its first attempt, so an earlier one may have taken effect.
        expect(yield* put(1)).toMatchObject({ _tag: "Unavailable", isFinal: true, why: expect.stringContaining(`"a"`) })
        expect(yield* put(0)).toMatchObject({ ...first, id: expect.any(Number) })
      }),
  )
})
