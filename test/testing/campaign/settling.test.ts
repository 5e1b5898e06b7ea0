/** How long the readers of a log may take after the restart of all nodes. */
import { expect, it } from "@effect/vitest"
import { Effect, Fiber, Option } from "effect"
import { TestClock } from "effect/testing"
import { NodeId } from "../../../src/model/NodeId.ts"
import { boundMs } from "../../../src/testing/campaign/log/config.ts"
import { awaitReaders, checkHeldReaders } from "../../../src/testing/campaign/log/LogClients.ts"

const nodes = [NodeId.make("a")]

it.effect.each(
  [
    ["that finishes within the bound passes", 5000, false, []],
    ["that is merely slow fails", 15_000, false, ["too late"]],
    ["that waits for a snapshot may take as long as a leader holds one back", 30_000, true, []],
    ["whose snapshot is never kept fails", Infinity, true, [expect.stringContaining("a still waits for a snapshot")]],
  ] as const,
)("a reader %s", ([, doneMs, isCompacting, expected]) =>
  Effect.gen(function* () {
    const clock = yield* TestClock.testClockWith(Effect.succeed)
    const readers = { hasReadAll: () => clock.currentTimeMillisUnsafe() >= doneMs, isCompacting: () => isCompacting }
    const violations: Array<string> = []
    const day = yield* Effect.forkChild(Effect.gen(function* () {
      if (Option.isNone(yield* Effect.timeoutOption(awaitReaders(readers, nodes), boundMs))) violations.push("too late")
      yield* checkHeldReaders(readers, nodes, { violated: (what) => void violations.push(what) })
    }))
    yield* TestClock.adjust("1 minute")
    yield* Fiber.join(day)
    expect(violations).toEqual(expected)
  }))
