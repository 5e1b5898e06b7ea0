/**
 * One operation for each store. They use Effect's interfaces only, so they are the same on every backend.
 *
 * @module
 */
import { Effect, Layer, Schema } from "effect"
import { ClusterSchema, Entity, RunnerAddress, RunnerStorage, ShardId } from "effect/cluster"
import { CircuitBreaker, PersistedQueue, Persistence, RateLimiter } from "effect/persistence"
import { Rpc } from "effect/rpc"
import { Activity, Workflow, type WorkflowEngine } from "effect/workflow"
import { numbered } from "../harness/numbered.ts"

/** Makes one operation. Each has another number. */
export type Operate = (number: number) => Effect.Effect<unknown, unknown>

const text = "x".repeat(256)
const keys = 1000
const keyOf = (number: number) => `key-${number % keys}`

export const takeToken = Effect.map(
  RateLimiter.make,
  ({ consume }): Operate => (number) => consume({ key: keyOf(number), limit: 100_000, window: "1 hour" }),
)

export const passCircuit = Effect.map(
  CircuitBreaker.make({ tripPolicy: CircuitBreaker.consecutive(5), openDuration: "1 second", onStoreError: "fail" }),
  ({ execute }): Operate => (number) => execute(Effect.void, { key: keyOf(number) }),
)

const values = Persistence.BackingPersistence.use(({ make }) => make("bench"))

export const set = Effect.map(
  values,
  (store): Operate => (number) => store.set(keyOf(number), { text: numbered(text, number) }, undefined),
)

/** Writes all keys first. Synod's client finds the leader that way, as it does in any program that also writes. */
export const get = Effect.gen(function* () {
  const store = yield* values
  const all = Array.from({ length: keys }, (_, number) => keyOf(number))
  yield* Effect.forEach(all, (key) => store.set(key, { text }, undefined), { concurrency: 16, discard: true })
  return (number: number) => store.get(keyOf(number))
})

export const offerAndTake = Effect.map(
  Effect.flatMap(PersistedQueue.makeFactory, (factory) => factory.make({ name: "bench", schema: Schema.String })),
  (queue): Operate => (number) => Effect.andThen(queue.offer(numbered(text, number)), queue.take(() => Effect.void)),
)

export const refreshLock = Effect.gen(function* () {
  const storage = yield* RunnerStorage.RunnerStorage
  const address = RunnerAddress.make("127.0.0.1", 1)
  const shards = Array.from({ length: 300 }, (_, index) => ShardId.make("default", index + 1))
  yield* Effect.acquireRelease(storage.acquire(address, shards), () => Effect.ignore(storage.releaseAll(address)))
  return (number: number) => storage.refresh(address, [ShardId.make("default", number % shards.length + 1)])
})

const Echo = Entity.make("Echo", [
  Rpc.make("Say", { payload: { text: Schema.String }, success: Schema.String }).annotate(ClusterSchema.Persisted, true),
])

export const askEntity = Effect.gen(function* () {
  yield* Layer.build(Echo.toLayer({ Say: ({ payload }) => Effect.succeed(payload.text) }))
  const echo = yield* Echo.client
  return (number: number) => echo(`${number % 256}`).Say({ text: numbered(text, number) })
})

const Job = Workflow.make("Job", {
  payload: { number: Schema.Int },
  success: Schema.String,
  idempotencyKey: ({ number }) => `${number}`,
})

export const runWorkflow = Effect.gen(function* () {
  const work = Activity.make({ name: "work", success: Schema.String, execute: Effect.succeed(text) })
  yield* Layer.build(Job.toLayer(() => work))
  const context = yield* Effect.context<WorkflowEngine.WorkflowEngine>()
  return (number: number) => Effect.provideContext(Job.execute({ number }), context)
})
