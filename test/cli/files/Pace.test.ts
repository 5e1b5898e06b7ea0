/** Batches of rows that cost a leader much, in virtual time. */
import { expect, it } from "@effect/vitest"
import { Array as Arr, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { Pace } from "../../../src/cli/files/Pace.ts"
import { defaultTimeLimitMs } from "../../../src/replicated/machine/service/annotations.ts"
import { overrun } from "../../../src/replicated/replica/turns/defects.ts"
import { RowsRefused } from "../../../src/replicated/wire/rows.ts"

/** Sends rows with these costs in milliseconds, and returns those that were written, and how often the leader was stopped. */
const send = Effect.fnUntraced(function* (costs: ReadonlyArray<number>) {
  const [pace, written, left] = [new Pace(), Arr.empty<number>(), [...costs]]
  let stops = 0
  const write = Effect.fnUntraced(function* (part: ReadonlyArray<number>) {
    const ms = part.reduce((sum, cost) => sum + cost)
    yield* Effect.sleep(Math.min(ms, defaultTimeLimitMs))
    if (ms <= defaultTimeLimitMs) return written.push(...part)
    stops++
    const problem = overrun(defaultTimeLimitMs).message
    return yield* new RowsRefused({ reason: "Conflict", problem, code: "Overrun" })
  })
  const fiber = yield* Effect.forkChild(Effect.gen(function* () {
    while (left.length > 0) yield* pace.send(left.splice(0, pace.rows), write)
  }))
  yield* TestClock.adjust("1 hour")
  yield* Fiber.join(fiber)
  return { written, stops }
})

it.effect("Costly rows go in batches that fit the time limit", () =>
  Effect.gen(function* () {
    const costs = Arr.replicate(50, 500)
    expect(yield* send(costs)).toEqual({ written: costs, stops: 0 })
  }))

it.effect("A batch that was stopped goes again in parts, unless it is one row", () =>
  Effect.gen(function* () {
    const costs = [...Arr.replicate(1, 80), ...Arr.range(30, 279)]
    expect(yield* send(costs)).toEqual({ written: costs, stops: 1 })
    expect((yield* Effect.flip(send([1, 6000]))).problem).toContain("endless loop")
  }))
