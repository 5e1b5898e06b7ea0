/** The log of defects. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import * as Defects from "../../../src/replicated/replica/reports/Defects.ts"
import { FailedRows } from "../../../src/replicated/replica/reports/FailedRows.ts"
import { makeLogBudget } from "../../../src/replicated/replica/reports/LogBudget.ts"
import { loggedTo } from "../../support/loggedTo.ts"

it.effect("different defects of one place are logged up to a budget, and the rest are counted", () =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    const report = yield* loggedTo(
      lines,
      Effect.flatMap(makeLogBudget, (budget) => Defects.make(new FailedRows(), budget)),
    )
    for (let row = 0; row < 12; row++) for (const _ of "ab") report("S.Do", new Error(`row ${row}`))
    expect(lines).toEqual(Array.from({ length: 10 }, (_, row) => expect.stringContaining(`row ${row}`)))
    yield* TestClock.adjust("1 second")
    report("S.Do", new Error("row 0"))
    expect(lines.slice(10)).toEqual(["Warn: defects in S.Do that were not logged: 14", lines[0]])
  }))
