/** The stores list and delete large rows a few at a time, so no call holds up a node. */
import { expect, it } from "@effect/vitest"
import { Duration, Effect } from "effect"
import { KeyValueStore, PersistedQueue } from "effect/persistence"
import { ReplicatedClient } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import * as Store from "../../src/effect/KeyValueStore.ts"
import * as QueueStore from "../../src/effect/PersistedQueueStore.ts"
import { Shards } from "../../src/services/stores/cluster/service.ts"
import { Values } from "../../src/services/stores/keyValue.ts"
import { Queues } from "../../src/services/stores/queue/service.ts"
import { Workflows } from "../../src/services/stores/workflow/service.ts"

const json = JSON.stringify("x".repeat(800_000))
const ids = ["a", "b", "c", "d", "e"]
const inTwoSteps = [{ purged: 3, hasMore: true }, { purged: 2, hasMore: false }]
const twice = <A, E>(call: Effect.Effect<A, E>) => Effect.replicateEffect(call, 2)

const test = (name: string, body: () => Generator<Effect.Effect<unknown, unknown, ReplicatedClient>>) =>
  it.effect(
    name,
    () => Effect.provide(Effect.gen(body), TestCluster.layer({ services: [Queues, Shards, Values, Workflows] })),
  )

test("a queue lists and purges large jobs a few at a time", function* () {
  const { Add, List, Purge } = yield* Queues.client
  for (const id of ids) yield* Add({ queue: "mail", id, json, isNamed: false, delayMs: 0, replacesEnded: false })
  for (const filter of [{}, { state: "ready" }] as const) {
    const { jobs, next } = yield* List(filter)
    const rest = yield* List({ ...filter, ...next && { after: next } })
    expect([jobs.length, rest.jobs.length, rest.next]).toEqual([3, 2, null])
  }
  expect(yield* twice(Purge({ state: "ready" }))).toEqual(inTwoSteps)
})

test("the cleanup of a queue deletes large failed jobs a few at a time", function* () {
  const [client, { Add, Claim, Fail, List }] = [yield* ReplicatedClient, yield* Queues.client]
  for (const id of ids) {
    yield* Add({ queue: "mail", id, json, isNamed: false, delayMs: 0, replacesEnded: false })
    const { ticket } = (yield* Claim({ queue: "mail", maxAttempts: 1, leaseMs: 60_000 }))!
    yield* Fail({ ticket, outcome: { _tag: "Failed" }, reason: "bounced" })
  }
  const isLeft: Array<boolean> = []
  const look = Effect.map(Effect.orDie(List({})), ({ jobs }) => isLeft.push(jobs.length > 0))
  yield* PersistedQueue.PersistedQueueStore.use(({ cleanup }) =>
    cleanup({ timeToLive: Duration.zero, failedTimeToLive: Duration.zero })
  ).pipe(
    Effect.provide(QueueStore.layer()),
    Effect.provideService(ReplicatedClient, { ...client, call: (asked) => Effect.tap(client.call(asked), look) }),
  )
  // The first call is for completed jobs.
  expect(isLeft).toEqual([true, true, false])
})

test("large executions are listed and purged a few at a time", function* () {
  const { List, Purge, Start } = yield* Workflows.client
  for (const id of ids) yield* Start({ workflow: "Trip", id, payload: json, parent: null })
  const { executions, next } = yield* List({})
  const rest = yield* List({ ...next && { after: next } })
  expect([executions.length, rest.executions.length, rest.next]).toEqual([3, 2, null])
  expect(yield* twice(Purge({ state: "ready" }))).toEqual(inTwoSteps)
})

test("large deferreds without an execution are purged a few at a time", function* () {
  const { Complete, PurgeUnstarted } = yield* Workflows.client
  for (const name of ids) yield* Complete({ step: { execution: "none", name, json }, ticket: null })
  const { next, purged } = yield* PurgeUnstarted({})
  expect([purged, yield* PurgeUnstarted({ ...next && { after: next } })]).toEqual([3, { purged: 2, next: null }])
})

test("large requests to entities are purged a few at a time", function* () {
  const { Post, Purge } = yield* Shards.client
  const kind = { _tag: "Request", tag: "Say", primaryKey: null } as const
  for (const requestId of ids) {
    yield* Post({ entityType: "Room", entityId: "1", shard: "1", requestId, json, deliverAtMs: 0, kind })
  }
  expect(yield* twice(Purge({ entityType: "Room" }))).toEqual(inTwoSteps)
})

test("a store of values is cleared of large ones a few at a time", function* () {
  const { Purge, Set, Size } = yield* Values.client
  const fill = Effect.forEach(ids, (key) => Set({ key, value: { text: json, isBase64: false } }))
  expect(yield* Effect.andThen(fill, twice(Purge({ prefix: "" })))).toEqual(inTwoSteps)
  yield* fill
  yield* Effect.provide(Effect.flatMap(KeyValueStore.KeyValueStore, ({ clear }) => clear), Store.layer)
  expect(yield* Size()).toBe(0)
})
