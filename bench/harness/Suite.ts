/**
 * A suite: a named measurement that `deno task bench <name>` runs.
 *
 * @module
 */
import { type Array, Cause, Clock, Effect, Schema } from "effect"
import { SuiteReport, type SuiteResult } from "../../src/testing/compare/report/Report.ts"

/** A measurement that ends in a report. */
export interface Suite {
  /** Its name on the command line, in kebab case. */
  readonly name: string
  readonly title: string
  /** The subject of the measurement, in one line. */
  readonly description: string
  /** The measurement. If it fails or dies, the run reports that and goes on with the next suite. */
  readonly run: Effect.Effect<SuiteReport, unknown>
}

/** The suites of the command line. */
export type Suites = Array.NonEmptyReadonlyArray<Suite>

/** Runs and times a suite. It fails if the report breaks its Schema, for example by a figure that is not finite. */
export const runSuite: (suite: Suite) => Effect.Effect<SuiteResult> = Effect.fnUntraced(function* (suite) {
  const start = yield* Clock.monotonicTimeNanos
  const end = yield* Effect.matchCauseEffect(Effect.tap(suite.run, Schema.encodeEffect(SuiteReport)), {
    onSuccess: (report) => Effect.succeed({ _tag: "Completed" as const, report }),
    onFailure: (cause) =>
      Cause.hasInterruptsOnly(cause)
        ? Effect.interrupt
        : Effect.succeed({ _tag: "Failed" as const, cause: Cause.pretty(cause) }),
  })
  const elapsedMs = Math.round(Number((yield* Clock.monotonicTimeNanos) - start) / 1e6)
  return { name: suite.name, title: suite.title, description: suite.description, elapsedMs, ...end }
})
