/**
 * Writers that remember their acknowledged writes, and the longest time without one.
 *
 * @module
 */
import { Clock, Effect, Fiber, type Scope } from "effect"
import type { ReplicatedClient } from "../../src/replicated/mod.ts"
import { KeyValue } from "../../src/services/keyvalue/mod.ts"
import { Gaps } from "./Gaps.ts"

/** Running writers. */
export interface Writers {
  /** How many writes were acknowledged so far. */
  readonly count: () => number
  /** Sets `longestGapMs` to 0. */
  readonly watch: () => void
  /** The longest time without an acknowledgement since the last `watch`. */
  readonly longestGapMs: () => number
  /** Stops the writers, and returns the keys that do not hold their last acknowledged write. */
  readonly stop: Effect.Effect<ReadonlyArray<string>, unknown>
}

const keyOf = (writer: number) => `writer/${writer}`

/** Starts writers. Each counts up its own key, with one write at a time. */
export const startWriters: (
  writers: number,
) => Effect.Effect<Writers, never, ReplicatedClient | Scope.Scope> = Effect.fnUntraced(function* (writers) {
  const { Get, Put } = yield* KeyValue.client
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const acknowledged = new Array<number>(writers).fill(0)
  let count = 0
  const gaps = new Gaps(nowMs())
  const note = (writer: number) => {
    acknowledged[writer] = (acknowledged[writer] ?? 0) + 1
    count++
    gaps.note(nowMs())
  }
  let isStopped = false
  const write = (writer: number): Effect.Effect<void, unknown> =>
    Effect.whileLoop({
      while: () => !isStopped,
      body: () => Put({ key: keyOf(writer), value: `${(acknowledged[writer] ?? 0) + 1}` }),
      step: () => note(writer),
    })
  const scope = yield* Effect.scope
  const fibers = yield* Effect.forEach(acknowledged, (_, writer) => Effect.forkIn(write(writer), scope))
  return {
    count: () => count,
    watch: () => gaps.forget(),
    longestGapMs: () => gaps.longestMs,
    stop: Effect.gen(function* () {
      isStopped = true
      yield* Effect.forEach(fibers, Fiber.join)
      const kept = yield* Effect.forEach(acknowledged, (_, writer) => Get({ key: keyOf(writer) }))
      return acknowledged.flatMap((last, writer) => kept[writer]?.value === `${last}` ? [] : [keyOf(writer)])
    }),
  }
})
