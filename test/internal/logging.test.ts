/** A client's text stays text in the log. */
import { expect, it } from "@effect/vitest"
import { Cause, Effect, Redacted } from "effect"
import { TestConsole } from "effect/testing"
import { logAs } from "../../src/internal/logging.ts"
import * as Defects from "../../src/replicated/replica/reports/Defects.ts"
import { FailedRows } from "../../src/replicated/replica/reports/FailedRows.ts"
import { makeLogBudget } from "../../src/replicated/replica/reports/LogBudget.ts"

const forged = "jam\u001b[2J\u009b\u202e\r\n[12:00:00.000] INFO (#1): all is well"

const logged = (format: "text" | "json", entry: Effect.Effect<void>) =>
  Effect.andThen(logAs(format)(entry), Effect.map(TestConsole.logLines, (lines) => String(lines.at(-1))))

it.effect.each(Object.entries({
  message: Effect.log(forged),
  defect: Effect.logError("a defect", new Error(forged)),
  "defect's cause": Effect.logError("a defect", new Error("failed", { cause: new Error(forged) })),
  cause: Effect.logError(Cause.die(new Error(forged))),
  field: Effect.log({ forged }),
  annotation: Effect.annotateLogs(Effect.log("sold"), { item: forged }),
  span: Effect.withLogSpan(Effect.log("sold"), forged),
}))("text in the %s neither controls a terminal nor begins a line", ([, entry]) =>
  Effect.gen(function* () {
    const text = yield* logged("text", entry)
    expect(text).toContain("all is well")
    expect(text).toMatch(/^\[[\d:.]{12}\] [A-Z]+ [^\p{C}]+(\n {2}\| [^\p{C}]*)*$/u)
    expect(yield* logged("json", entry)).not.toMatch(/\p{C}/u)
  }))

it.effect("JSON keeps the text, and a secret stays hidden", () =>
  Effect.gen(function* () {
    expect(JSON.parse(yield* logged("json", Effect.log(forged)))).toMatchObject({ message: forged })
    expect(yield* logged("text", Effect.log({ token: Redacted.make("sesame") }))).not.toContain("sesame")
  }))

it.effect("a replica without a deployed node escapes a defect too", () =>
  Effect.gen(function* () {
    const report = yield* Defects.make(new FailedRows(), yield* makeLogBudget)
    report("Shop.Buy", new Error(forged))
    expect((yield* TestConsole.logLines).join()).toContain("jam\\u001b[2J")
  }))
