import { expect, it } from "@effect/vitest"
import { Effect, Stdio } from "effect"
import { TestClock, TestConsole } from "effect/testing"
import { progressReporter } from "../../src/cli/output.ts"

it.effect("without a terminal, progress is a line at once, and then one every ten seconds", () =>
  Effect.gen(function* () {
    const report = yield* progressReporter
    for (let second = 0; second < 25; second++) yield* Effect.andThen(report(`${second}`), TestClock.adjust("1 second"))
    expect(yield* TestConsole.errorLines).toEqual(["0", "10", "20"])
  }).pipe(Effect.provide(Stdio.layerTest({}))))
