/**
 * One run of the bench. It prints each suite as soon as it ends, and adds it to the result files.
 *
 * @module
 */
import { Console, DateTime, Effect, FileSystem, Path, type PlatformError, Schema } from "effect"
import { html, withCode } from "../../src/testing/compare/report/html.ts"
import {
  type BenchReport,
  BenchReportJson,
  currentMachine,
  formatVersion,
} from "../../src/testing/compare/report/Report.ts"
import { headText, suiteText } from "../../src/testing/compare/report/terminal.ts"
import { Effort } from "./Effort.ts"
import { progress } from "./Progress.ts"
import { runSuite, type Suite } from "./Suite.ts"

/** The suites of a run, and its result files. */
export interface BenchOptions {
  readonly suites: ReadonlyArray<Suite>
  readonly effort: Effort
  /** The only protocol that the suites measure, if the run chose one. */
  readonly protocol: string | undefined
  /** The commit that is measured, if the run is in a git clone. */
  readonly commit: string | undefined
  readonly jsonFile: string
  readonly htmlFile: string
}

/** A result file cannot be written. */
export class ResultFileError extends Schema.TaggedError<ResultFileError>()("ResultFileError", {
  file: Schema.String,
  problem: Schema.String,
}) {
  override get message(): string {
    return `cannot write ${this.file}: ${this.problem}. \`deno task bench\` may write under bench/results; name a file there`
  }
}

/** Some suites failed. The results of the others are saved. */
export class SuitesFailed extends Schema.TaggedError<SuitesFailed>()("SuitesFailed", {
  suites: Schema.Array(Schema.String),
}) {
  override get message(): string {
    return `failed: ${this.suites.join(", ")}; the causes are above`
  }
}

const orResultFileError = (file: string) =>
  Effect.mapError(({ cause, message }: PlatformError.PlatformError) =>
    new ResultFileError({ file, problem: cause instanceof Error ? cause.message : message })
  )

const save = Effect.fn("bench.save")(function* (report: BenchReport, options: BenchOptions) {
  const files = yield* FileSystem.FileSystem
  const json = yield* Effect.orDie(Schema.encodeEffect(BenchReportJson)(report))
  yield* files.writeFileString(options.jsonFile, json).pipe(orResultFileError(options.jsonFile))
  yield* files.writeFileString(options.htmlFile, html(report, withCode)).pipe(orResultFileError(options.htmlFile))
})

/**
 * Runs the suites in order. It writes the result files before the first suite, to fail early if it cannot, and after each suite.
 */
export const bench: (options: BenchOptions) => Effect.Effect<
  BenchReport,
  ResultFileError | SuitesFailed,
  FileSystem.FileSystem | Path.Path
> = Effect.fn("bench")(function* (options) {
  const files = yield* FileSystem.FileSystem
  const path = yield* Path.Path
  for (const file of [options.jsonFile, options.htmlFile]) {
    yield* files.makeDirectory(path.dirname(file), { recursive: true }).pipe(orResultFileError(file))
  }
  let report: BenchReport = {
    formatVersion,
    startedAt: yield* DateTime.now,
    quick: options.effort === "quick",
    ...options.protocol === undefined ? {} : { protocol: options.protocol },
    ...options.commit === undefined ? {} : { commit: options.commit },
    machine: yield* currentMachine,
    suites: [],
  }
  yield* save(report, options)
  yield* Console.log(headText(report))
  for (const suite of options.suites) {
    yield* progress(suite.title)
    const result = yield* Effect.provideService(runSuite(suite), Effort, options.effort)
    yield* Console.log(`\n${suiteText(result)}`)
    report = { ...report, suites: [...report.suites, result] }
    yield* save(report, options)
  }
  yield* Console.log(`\nWritten to ${options.jsonFile} and ${options.htmlFile}`)
  const failed = report.suites.filter((suite) => suite._tag === "Failed").map((suite) => suite.name)
  return failed.length === 0 ? report : yield* new SuitesFailed({ suites: failed })
})
