/** What a client does with more calls at once than replicas accept. */
import { expect, it } from "@effect/vitest"
import { Clock, Effect, Exit, Fiber, Scope } from "effect"
import { make, ReplicatedClient } from "../../../src/connect/ReplicatedClient.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Counter } from "./counter.ts"
import { delayMs } from "./FakeCluster.ts"
import { withCluster } from "./fixture.ts"

const roundTripMs = 2 * delayMs
const increment = Effect.flatMap(Counter.client, ({ Increment }) => Increment({ by: 1 }))
const read = Effect.flatMap(Counter.client, ({ Get }) => Get())

const many = <A, E, R>(count: number, one: Effect.Effect<A, E, R>, concurrency: number | "unbounded" = "unbounded") =>
  Effect.forEach(Array.from({ length: count }), () => one, { concurrency })

const elapsedMs = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.gen(function* () {
    const beganMs = yield* Clock.currentTimeMillis
    yield* effect
    return (yield* Clock.currentTimeMillis) - beganMs
  })

/** Counts how calls ended. */
const outcomes = <A, E extends { readonly _tag: string }, R>(count: number, one: Effect.Effect<A, E, R>) =>
  Effect.map(many(count, Effect.match(one, { onSuccess: () => "Success", onFailure: ({ _tag }) => _tag })), (all) => {
    const counts: Record<string, number> = {}
    for (const outcome of all) counts[outcome] = (counts[outcome] ?? 0) + 1
    return counts
  })

it.effect("Client: 10,000 concurrent calls succeed, as fast as 1,000 at a time", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      cluster.answersPerSession = 1024
      const boundedMs = yield* elapsedMs(many(10_000, increment, 1000))
      expect(yield* elapsedMs(many(10_000, increment))).toBeLessThanOrEqual(boundedMs)
      expect(cluster.total).toBe(20_000)
      expect(cluster.refusals).toBe(0)
    })
  ))

it.effect("Client: a call that was never sent is Unavailable; one that was sent but not answered is OutcomeUnknown", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      yield* increment
      cluster.hang(NodeId.make("a"))
      const calls = yield* Effect.forkChild(outcomes(5000, increment))
      expect(yield* elapsedMs(Fiber.join(calls))).toBe(10_000)
      expect(yield* Fiber.join(calls)).toEqual({ OutcomeUnknown: 1024, Unavailable: 5000 - 1024 })
    }), { nodes: ["a"] }))

it.effect("Client: a call may queue for longer than its timeout while others are answered", () =>
  withCluster(() =>
    Effect.gen(function* () {
      // Each call takes 2 ms, so the last one starts after about 40 ms.
      expect(yield* outcomes(20_000, increment)).toEqual({ Success: 20_000 })
      expect(yield* outcomes(20_000, read)).toEqual({ Success: 20_000 })
    }), { timeout: "10 millis" }))

it.effect("Client: a call that is interrupted while it queues is never sent", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      const first = yield* Effect.forkChild(many(1024, increment))
      yield* Effect.yieldNow
      const second = yield* Effect.forkChild(many(1024, increment))
      yield* Effect.yieldNow
      yield* Fiber.interrupt(second)
      yield* Fiber.join(first)
      yield* increment
      expect(cluster.total).toBe(1025)
    })
  ))

it.effect("Client: sends long calls a few at a time", () =>
  withCluster(() =>
    Effect.gen(function* () {
      yield* increment
      const { call } = yield* ReplicatedClient
      const long = call({ service: "Counter", procedure: "Reset", payload: "x".repeat(500_000) })
      expect(yield* elapsedMs(many(8, long))).toBe(2 * roundTripMs)
      expect(yield* elapsedMs(many(8, increment))).toBe(roundTripMs)
    })
  ))

it.effect("Client: calls that still queue when the client closes are Unavailable", () =>
  withCluster((cluster) =>
    Effect.gen(function* () {
      const scope = yield* Scope.make()
      const client = yield* Scope.provide(make(cluster.transports), scope)
      const increment = client.call({ service: "Counter", procedure: "Increment", payload: { by: 1 } })
      const calls = yield* Effect.forkChild(outcomes(5000, increment))
      // The first calls have been answered, and the next are on their way.
      yield* Effect.sleep(7)
      yield* Scope.close(scope, Exit.void)
      const { Success = 0, Unavailable = 0 } = yield* Fiber.join(calls)
      expect(Success).toBeGreaterThanOrEqual(1024)
      expect(Unavailable).toBeGreaterThan(1024)
      expect(cluster.total).toBeLessThanOrEqual(5000 - Unavailable)
    })
  ))
