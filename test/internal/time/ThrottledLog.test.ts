import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import * as ThrottledLog from "../../../src/internal/time/ThrottledLog.ts"
import { loggedTo } from "../../support/loggedTo.ts"

it.effect("logs at most one line of each kind per second, or per given interval", () => {
  const lines: Array<string> = []
  return loggedTo(
    lines,
    Effect.gen(function* () {
      const log = yield* ThrottledLog.make
      const say = (kind: string, line: string, withinMs?: number) => log(kind, Effect.logWarning(line), withinMs)
      say("a", "first")
      say("a", "too soon")
      say("b", "another kind")
      yield* TestClock.adjust(999)
      say("a", "still too soon")
      yield* TestClock.adjust(1)
      say("a", "a second later")
      yield* TestClock.adjust(5000)
      say("a", "within a minute", 60_000)
      yield* TestClock.adjust(0)
      expect(lines).toEqual(["Warn: first", "Warn: another kind", "Warn: a second later"])
    }),
  )
})
