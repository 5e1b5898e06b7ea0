/** The two engines, each in a simulated world of its own. */
import { Clock, Effect, Layer, Queue, Random, Scheduler } from "effect"
import {
  ClusterWorkflowEngine,
  MessageStorage,
  RunnerHealth,
  Runners,
  RunnerStorage,
  Sharding,
  ShardingConfig,
  Snowflake,
} from "effect/cluster"
import * as Synod from "../../../../src/effect/mod.ts"
import { Timers } from "../../../../src/internal/time/Timers.ts"
import { ReplicatedClient } from "../../../../src/replicated/mod.ts"
import { live } from "../../../support/seeds.ts"
import { inGroup } from "../../group.ts"
import { observe, type Sightings } from "./observe.ts"
import type { Execution } from "./Program.ts"

/** Makes each call take up to `latencyMs`. Most take far less, so that two calls can overtake a third. */
const slowBy = (latencyMs: number) => {
  const travel = Effect.flatMap(Random.next, (chance) => Effect.sleep(chance ** 4 * latencyMs / 2))
  return <Args extends Array<unknown>, A, E>(call: (...args: Args) => Effect.Effect<A, E>) => (...args: Args) =>
    latencyMs === 0 ? call(...args) : Effect.tap(Effect.andThen(travel, () => call(...args)), travel)
}

/**
 * Lets fibers take turns as they do outside a simulation. Effect's workflows rely on that order: a branch suspends if, after
 * one turn, no other branch has started its next step.
 */
const inTurns = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.flatMap(
    Timers,
    ({ after }) =>
      Effect.provideService(
        effect,
        Scheduler.Scheduler,
        new Scheduler.MixedScheduler("async", (turn) => after(0, turn)),
      ),
  )

/** Only a program that is replayed for ever sends more. The storage then slows down, so that time passes. */
const maxMessages = 500

/** While a child compensates, its parent asks for the result with a back-off of up to a minute. Here it asks sooner. */
const longestBackOffMs = 500

/** Effect's storage in memory. Each call takes up to `latencyMs`, and `onDue` hears when a delayed message is due. */
const storage = (latencyMs: number, onDue: Effect.Effect<unknown>) =>
  Layer.effect(
    MessageStorage.MessageStorage,
    Effect.gen(function* () {
      const [{ encoded }, scope] = [yield* MessageStorage.MemoryDriver, yield* Effect.scope]
      const slow = slowBy(latencyMs)
      let messages = 0
      const save = Effect.fnUntraced(function* (message: Parameters<typeof encoded.saveEnvelope>[0]) {
        if (++messages > maxMessages) yield* Effect.sleep("1 minute")
        if (!message.deliverAt) return yield* encoded.saveEnvelope(message)
        const nowMs = yield* Clock.currentTimeMillis
        const isForParent = message.envelope._tag === "Request" && message.envelope.tag === "resume"
        const deliverAt = Math.min(message.deliverAt, isForParent ? nowMs + longestBackOffMs : Infinity)
        const saved = yield* encoded.saveEnvelope({ ...message, deliverAt })
        yield* Effect.forkIn(Effect.delay(onDue, deliverAt - nowMs), scope)
        return saved
      })
      return yield* MessageStorage.makeEncoded({
        ...encoded,
        saveEnvelope: slow(save),
        saveReply: slow(encoded.saveReply),
        clearReplies: slow(encoded.clearReplies),
        requestIdForPrimaryKey: slow(encoded.requestIdForPrimaryKey),
        requestsForAddress: slow(encoded.requestsForAddress),
        repliesFor: slow(encoded.repliesFor),
        repliesForUnfiltered: slow(encoded.repliesForUnfiltered),
        unprocessedMessages: slow(encoded.unprocessedMessages),
        unprocessedMessagesById: slow(encoded.unprocessedMessagesById),
      })
    }),
  ).pipe(Layer.provide([MessageStorage.MemoryDriver.layer, Snowflake.layerGenerator]))

/** Effect's timers fire at its next poll, up to ten seconds late. This engine also polls when a timer is due. */
const punctualEngine = (latencyMs: number) =>
  Layer.unwrap(Effect.map(Queue.unbounded<void>(), (due) => {
    const polling = Sharding.Sharding.use(({ pollStorage }) =>
      Effect.forkScoped(Effect.forever(Effect.andThen(Queue.take(due), pollStorage)))
    )
    return Layer.merge(ClusterWorkflowEngine.layer, Layer.effectDiscard(polling)).pipe(
      Layer.provide(Sharding.layer),
      Layer.provide(Runners.layerNoop),
      Layer.provide([
        storage(latencyMs, Queue.offer(due, undefined)),
        RunnerStorage.layerMemory,
        RunnerHealth.layerNoop,
      ]),
      Layer.provide(ShardingConfig.layer({ shardsPerGroup: 1, refreshAssignmentsInterval: "1 minute" })),
    )
  }))

/** The seed decides how long each call to the storage takes. */
export const onEffect = (program: Execution, latencyMs: number, seed: number): Effect.Effect<Sightings> =>
  live(Effect.map(inTurns(observe([program], punctualEngine(latencyMs))), (seen) => seen.flat()), seed)

const slowClient = Layer.effect(
  ReplicatedClient,
  ReplicatedClient.useSync((client) => ({ ...client, call: slowBy(2)(client.call), query: slowBy(2)(client.query) })),
)

/** The programs share one group, since its heartbeats cost more than a program. */
export const onSynod = (programs: ReadonlyArray<Execution>, seed: number): Effect.Effect<ReadonlyArray<Sightings>> =>
  Effect.suspend(() => {
    const seen: Array<Sightings> = []
    const run = inGroup(function* () {
      seen.push(...yield* inTurns(observe(programs, Layer.provide(Synod.WorkflowEngine.layer(), slowClient))))
    }, seed)
    return Effect.as(run(), seen)
  })
