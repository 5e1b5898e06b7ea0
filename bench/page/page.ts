/**
 * `deno task bench page FILE…`: records results, and writes the page of benchmarks from all that are recorded.
 *
 * @module
 */
import { Array as Arr, Effect, FileSystem, type PlatformError, Schema } from "effect"
import { BenchReport, BenchReportJson } from "../../src/testing/compare/report/Report.ts"
import type { Suites } from "../harness/Suite.ts"
import { type Contents, contents, headlineSuites } from "./contents.ts"
import { headlinesIntroduction, introduction, type Listed } from "./introduction.ts"
import { markdown } from "./markdown.ts"
import { noPlaceFor, PageRefused } from "./PageRefused.ts"
import { lastOf, type Recording, recordingsOf, runOf } from "./Recording.ts"

/** A page, and the directory of its results. */
export interface Page {
  readonly file: string
  /** The suites that go on a page of the manual instead. */
  readonly headlines: { readonly file: string; readonly suites: ReadonlyArray<string> }
  /** Has a file of JSON per suite. */
  readonly recorded: string
  /** The suites, in the order of the page. */
  readonly suites: Arr.NonEmptyReadonlyArray<Listed>
  readonly contents: Contents
}

/** The project's page of these suites. Its paths start at the root of the clone. */
export const pageOf = (suites: Suites): Page => ({
  file: "bench/README.md",
  headlines: { file: "docs/benchmarks.md", suites: headlineSuites },
  recorded: "bench/recorded",
  suites,
  contents,
})

const read = Effect.fnUntraced(function* (file: string) {
  const text = yield* Effect.mapError(
    (yield* FileSystem.FileSystem).readFileString(file),
    ({ cause, message }) =>
      new PageRefused({
        problem: `cannot read ${file} (${cause instanceof Error ? cause.message : message})`,
        cure: "name a file that a suite has written under bench/results",
      }),
  )
  const run = yield* Effect.mapError(Schema.decodeEffect(BenchReportJson)(text), ({ message }) =>
    new PageRefused({
      problem: `${file} does not hold results of the bench (${message.replace(/\s+/g, " ")})`,
      cure: "name the file of a suite's --json",
    }))
  return { file, run }
})

const recordedFile = (page: Page, suite: string): string => `${page.recorded}/${suite}.json`

/** The text of a page and its recordings, once the results in these files have replaced those of the same suites. */
export const compose: (page: Page, given: ReadonlyArray<string>) => Effect.Effect<
  { readonly text: string; readonly headlines: string; readonly recordings: ReadonlyArray<Recording> },
  PageRefused | PlatformError.PlatformError,
  FileSystem.FileSystem
> = Effect.fnUntraced(function* (page, given) {
  const files = yield* FileSystem.FileSystem
  const names = page.suites.map(({ name }) => name)
  const recordingsIn = (paths: ReadonlyArray<string>) =>
    Effect.map(
      Effect.forEach(paths, (file) => Effect.flatMap(read(file), (source) => recordingsOf(names, source))),
      Arr.flatten,
    )
  const fresh = yield* recordingsIn(given)
  const unshown = fresh.find(({ result }) => page.contents[result.name]?.length === 0)
  if (unshown !== undefined) return yield* noPlaceFor(unshown.result.name)
  const others = names.filter((suite) => !fresh.some(({ result }) => result.name === suite))
  const kept = yield* recordingsIn(yield* Effect.filter(others.map((suite) => recordedFile(page, suite)), files.exists))
  const recordings = [...kept, ...fresh]
  const shown = names.filter((name) => page.contents[name]?.length !== 0)
  const { all, machine } = yield* lastOf(shown, recordings)
  const headlines = all.filter(({ result }) => page.headlines.suites.includes(result.name))
  const rest = all.filter((recording) => !headlines.includes(recording))
  return {
    text: yield* markdown(page.contents, introduction(machine, page.suites), machine, rest),
    headlines: yield* markdown(page.contents, headlinesIntroduction(machine), machine, headlines),
    recordings: all,
  }
})

/** Records the results in these files, and writes the page. If it refuses any of them, it writes nothing. */
export const writePage: (
  page: Page,
  given: ReadonlyArray<string>,
) => Effect.Effect<void, PageRefused | PlatformError.PlatformError, FileSystem.FileSystem> = Effect.fnUntraced(
  function* (page, given) {
    const files = yield* FileSystem.FileSystem
    const { headlines, recordings, text } = yield* compose(page, given)
    yield* files.makeDirectory(page.recorded, { recursive: true })
    for (const recording of recordings) {
      const encoded = yield* Effect.orDie(Schema.encodeEffect(BenchReport)(runOf(recording)))
      // `deno fmt` leaves this layout as it is.
      yield* files.writeFileString(recordedFile(page, recording.result.name), `${JSON.stringify(encoded, null, 2)}\n`)
    }
    yield* files.writeFileString(page.file, text)
    yield* files.writeFileString(page.headlines.file, headlines)
  },
)
