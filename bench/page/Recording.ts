/**
 * The results behind the page of benchmarks: one full run per suite.
 *
 * @module
 */
import { Array as Arr, Effect, Struct } from "effect"
import type { BenchReport, Machine, SuiteResult } from "../../src/testing/compare/report/Report.ts"
import { commandOf, PageRefused } from "./PageRefused.ts"

/** The results of a suite that did not fail. */
export type Completed = Extract<SuiteResult, { readonly _tag: "Completed" }>

/** A run, and the file that holds it. */
export interface Source {
  readonly file: string
  readonly run: BenchReport
}

/** The results of one suite, and the run that they come from. */
export interface Recording extends Source {
  readonly result: Completed
}

/** The recordings of all suites, in the order of the page. */
export interface Recordings {
  readonly machine: Machine
  readonly all: ReadonlyArray<Recording>
}

/** The results of a run by suite. Refuses a run that is empty, quick or of one protocol, and a suite that failed. */
export const recordingsOf: (
  suites: ReadonlyArray<string>,
  source: Source,
) => Effect.Effect<ReadonlyArray<Recording>, PageRefused> = Effect.fnUntraced(function* (suites, { file, run }) {
  const refused = (problem: string, cure: string) => new PageRefused({ problem: `${file} ${problem}`, cure })
  if (run.quick) return yield* refused("is from a quick run, whose figures are noisy", "measure again without --quick")
  if (run.protocol !== undefined) {
    return yield* refused(`has only the protocol ${run.protocol}`, "measure again without --protocol")
  }
  if (run.suites.length === 0) return yield* refused("is from a run in which no suite has ended", "let a suite finish")
  return yield* Effect.forEach(
    run.suites,
    (result) =>
      !suites.includes(result.name)
        ? refused(`has results of "${result.name}", which is not a suite of the page`, "leave the file out")
        : result._tag === "Failed"
        ? refused(`has a failure of "${result.name}"`, `fix its cause, and run \`${commandOf(result.name)}\``)
        : Effect.succeed({ file, run, result }),
  )
})

/** The last recording of each suite. Refuses them if a suite has none. The page's machine is that of the first. */
export const lastOf: (
  suites: ReadonlyArray<string>,
  recordings: ReadonlyArray<Recording>,
) => Effect.Effect<Recordings, PageRefused> = Effect.fnUntraced(function* (suites, recordings) {
  const last = new Map(recordings.map((recording) => [recording.result.name, recording]))
  const all = suites.map((suite) => last.get(suite)).filter((recording) => recording !== undefined)
  if (all.length < suites.length || !Arr.isReadonlyArrayNonEmpty(all)) {
    return yield* new PageRefused({
      problem: `there are no results of ${suites.filter((suite) => !last.has(suite)).join(", ")}`,
      cure: `run \`${commandOf("SUITE")}\` for each, and name all of the files`,
    })
  }
  return { machine: all[0].run.machine, all }
})

/** A recording as a run of its own. It leaves out the plots, which repeat the tables. */
export const runOf = ({ result, run }: Recording): BenchReport => {
  const sections = result.report.sections.map((section) => Struct.omit(section, ["plots"]))
  return { ...run, suites: [{ ...result, report: { ...result.report, sections } }] }
}
