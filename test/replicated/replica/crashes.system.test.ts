/** Crashes do not prolong leases and sessions: the service's time continues from what the cluster has lived through. */
import { describe, expect } from "@effect/vitest"
import { Clock, Effect, Option, Queue, Stream } from "effect"
import type { NodeId } from "../../../src/model/NodeId.ts"
import type { ReplicatedLogService } from "../../../src/protocols/ReplicatedLog.ts"
import { standard } from "../../../src/replicated/machine/limits.ts"
import { scriptedOn, self, world } from "../fixture.ts"
import { type ScriptedClient, valueOf } from "../ScriptedClient.ts"

const secondMs = 1000
const minuteMs = 60 * secondMs
const hourMs = 60 * minuteMs
const dayMs = 24 * hourMs

/**
 * Runs a node for `forMs`, or until `isDone`, and then crashes it, so that only the log remains. Returns how long it
 * ran.
 */
const live = <E>(
  log: ReplicatedLogService,
  forMs: number,
  isDone: (client: ScriptedClient) => Effect.Effect<boolean, E>,
) =>
  Effect.scoped(Effect.gen(function* () {
    const client = yield* scriptedOn(log)
    const beganMs = yield* Clock.currentTimeMillis
    const ranMs = Effect.map(Clock.currentTimeMillis, (nowMs) => nowMs - beganMs)
    const stepMs = forMs / 20
    while ((yield* ranMs) < forMs) {
      if (yield* isDone(client)) return { isDone: true, ranMs: yield* ranMs }
      yield* Effect.sleep(stepMs)
    }
    return { isDone: false, ranMs: yield* ranMs }
  }))

/**
 * Runs nodes one after the other until `isDone`. Returns how long they ran, which is a little over `maxMs` if that was
 * not enough.
 */
const runUntil = Effect.fnUntraced(function* <E>(
  log: ReplicatedLogService,
  forMs: number,
  maxMs: number,
  isDone: (client: ScriptedClient) => Effect.Effect<boolean, E>,
) {
  let sumMs = 0
  while (true) {
    const life = yield* live(log, forMs, isDone)
    sumMs += life.ranMs
    if (life.isDone || sumMs > maxMs) return sumMs
    // A restart takes a while, which does not count.
    yield* Effect.sleep(secondMs)
  }
})

const grant = (log: ReplicatedLogService, forMs: number) =>
  Effect.scoped(Effect.gen(function* () {
    // The simulated world starts at time 0, which means "no time" in the log.
    yield* Effect.sleep(hourMs)
    const client = yield* scriptedOn(log)
    const session = yield* client.open
    yield* client.call(session, 0, "Leases.Put", { key: "a", value: "", forMs })
    yield* client.close(session)
  }))

const isGone = (client: ScriptedClient) => Effect.map(client.query("Leases.Keys"), (keys) => `${valueOf(keys)}` === "")

describe("Leases across crashes", () => {
  for (
    const [forMs, everyMs, maxMs] of [
      [8 * secondMs, 6 * secondMs, 9 * secondMs],
      [8 * secondMs, 3 * secondMs, 11 * secondMs],
      [8 * secondMs, 300, 16 * secondMs],
      [hourMs, 10 * minuteMs, hourMs + 6 * minuteMs],
      [hourMs, 20 * secondMs, 2 * hourMs],
      [30 * dayMs, dayMs, 30 * dayMs + 30 * minuteMs],
    ] as const
  ) {
    world(
      `a lease of ${forMs / 1000} s lasts at most ${maxMs / 1000} s if nodes run for ${everyMs / 1000} s at a time`,
      (log) =>
        Effect.gen(function* () {
          yield* grant(log, forMs)
          const ranMs = yield* runUntil(log, everyMs, maxMs, isGone)
          // After an outage, the service's time runs a twentieth faster.
          expect(ranMs).toBeGreaterThanOrEqual(forMs * 0.95 - everyMs / 20)
          expect(ranMs).toBeLessThanOrEqual(maxMs)
        }),
    )
  }

  world("a lease lasts no longer if a follower takes over from the leader", (log) =>
    Effect.gen(function* () {
      const leaders = yield* Queue.unbounded<Option.Option<NodeId>>()
      const follower = yield* scriptedOn({ ...log, leaderChanges: Stream.fromQueue(leaders) })
      yield* grant(log, 8 * secondMs)
      yield* Effect.sleep(7 * secondMs)
      yield* Queue.offer(leaders, Option.some(self))
      yield* Effect.sleep(900)
      expect(yield* isGone(follower)).toBe(false)
      yield* Effect.sleep(200)
      expect(yield* isGone(follower)).toBe(true)
    }))

  world(
    "a lease costs an idle cluster at most one entry per minute, and nothing once it is over",
    (log) =>
      Effect.gen(function* () {
        const client = yield* scriptedOn(log)
        const session = yield* client.open
        yield* client.call(session, 0, "Leases.Put", { key: "a", value: "", forMs: 2 * dayMs })
        yield* client.close(session)
        const decided = Effect.map(log.status, ({ decided }) => decided)
        yield* Effect.sleep(10 * minuteMs)
        const before = yield* decided
        yield* Effect.sleep(dayMs)
        expect((yield* decided) - before).toBeLessThanOrEqual(dayMs / minuteMs)
        yield* Effect.sleep(dayMs)
        const after = yield* decided
        yield* Effect.sleep(dayMs)
        expect(yield* decided).toBe(after)
      }),
  )
})

describe("Sessions across crashes", () => {
  world("a session expires even if no node runs for as long as its time to live", (log) =>
    Effect.gen(function* () {
      yield* Effect.sleep(hourMs)
      yield* Effect.scoped(Effect.flatMap(scriptedOn(log), ({ open }) => open))
      const [everyMs, maxMs] = [standard.sessionTimeToLiveMs / 2, 2 * standard.sessionTimeToLiveMs]
      const ranMs = yield* runUntil(log, everyMs, maxMs, (client) =>
        // A query is answered once the log has been applied.
        Effect.andThen(
          client.query("Leases.Keys"),
          Effect.map(client.status, (status) => status._tag === "Status" && status.sessions === 0),
        ))
      expect(ranMs).toBeGreaterThan(everyMs)
      expect(ranMs).toBeLessThanOrEqual(maxMs)
    }))
})
