/** When a new snapshot waits for the nodes that copy the last one. */
import { expect, it } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as JsonLength from "../../../../src/model/JsonLength.ts"
import { maxPartLength } from "../../../../src/protocols/limits.ts"
import { Feed, Receivers, type ServedEvent } from "../../../../src/protocols/log/client/Feed.ts"
import { id, slot } from "../Replicas.ts"

/** Node c had `length` of the two parts of a snapshot, and is sent more. */
const part = (length: number, end = 5): ServedEvent => ({
  node: id("c"),
  first: slot(0),
  received: { image: { end: slot(end), length: 2 }, length },
  isLast: false,
})

const slots = (first: number, isLast = false): ServedEvent => ({
  node: id("c"),
  first: slot(first),
  received: null,
  isLast,
})

/** The replica serves these at intervals of 60 ms. Then a snapshot of the slots below 9 is ready. */
const waiting = Effect.fnUntraced(function* (...served: ReadonlyArray<ServedEvent>) {
  const clock = yield* Clock.Clock
  const nowMs = () => clock.currentTimeMillisUnsafe()
  const feed = new Feed<never>()
  for (let next = 0; next < 9; next++) feed.decide(slot(next), [])
  const receivers = new Receivers(feed, { nowMs, checkMs: 10, maxWaitMs: 100, maxMessageLength: 1000 })
  for (const one of served) yield* Effect.map(TestClock.adjust(60), () => receivers.note(one))
  const sinceMs = nowMs()
  const fiber = yield* Effect.forkChild(Effect.map(receivers.letFinish(slot(9)), () => nowMs() - sinceMs))
  return { feed, waitedMs: Effect.andThen(TestClock.adjust(1000), Fiber.join(fiber)) }
})

it.effect.each(
  [
    ["has been sent its first part", 100, [part(0)]],
    ["asks for the same part again", 40, [part(0), part(0)]],
    ["asks for the next part", 100, [part(0), part(1)]],
    ["starts over with a later snapshot", 100, [part(0), part(0, 6)]],
    ["asks for more of the slots after the snapshot", 100, [part(0), slots(5), slots(8)]],
    ["has the slots that the new snapshot covers", 0, [part(0), slots(9)]],
    ["has been sent all slots", 0, [part(0), slots(5, true)]],
    ["has needed no snapshot", 0, [slots(5)]],
  ] as const,
)("for a node that %s and then falls silent, a snapshot waits %i ms", ([, ms, served]) =>
  Effect.gen(function* () {
    expect(yield* (yield* waiting(...served)).waitedMs).toBe(ms)
  }))

it.effect.each([[-100, 100], [100, 0]] as const)(
  "if the log grows by the length of the snapshot and a message, and %i more, a snapshot waits %i ms",
  ([more, ms]) =>
    Effect.gen(function* () {
      const { feed, waitedMs } = yield* waiting(part(0), slots(5))
      const command = "x".repeat(2 * maxPartLength + 1000 + more - JsonLength.of(""))
      feed.decide(slot(9), [command])
      expect(yield* waitedMs).toBe(ms)
    }),
)
