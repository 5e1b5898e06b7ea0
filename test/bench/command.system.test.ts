import { describe, expect, it } from "@effect/vitest"
import { Console, Effect, FileSystem, Path, Schema } from "effect"
import { runCommand } from "../../bench/command.ts"
import { Effort } from "../../bench/harness/Effort.ts"
import { platform } from "../../bench/harness/platform.ts"
import { Progress } from "../../bench/harness/Progress.ts"
import type { Suites } from "../../bench/harness/Suite.ts"
import { BenchReportJson } from "../../src/testing/compare/report/Report.ts"
import { section } from "../testing/compare/fixture.ts"

const suites: Suites = [
  {
    name: "throughput",
    title: "Throughput",
    description: "Commands per second",
    run: Effect.map(Effort, (effort) => ({ sections: [section], notes: [`effort ${effort}`] })),
  },
  { name: "broken", title: "Broken", description: "Always fails", run: Effect.fail(new Error("no quorum")) },
]

/** Runs the command line in a new folder. Returns the output, the failure and the folder. */
const run = Effect.fnUntraced(function* (args: ReadonlyArray<string>, jsonFile = "run.json") {
  const folder = yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped()
  const printed: Array<string> = []
  const print = (...parts: ReadonlyArray<unknown>) => void printed.push(parts.join(" "))
  const files = ["--json", `${folder}/results/${jsonFile}`, "--html", `${folder}/results/run.html`]
  const failure = yield* runCommand(suites, { ...suites[0], name: "glance" })([...files, ...args]).pipe(
    Effect.match({ onSuccess: () => undefined, onFailure: (error) => error }),
    Effect.provideService(Console.Console, { ...console, log: print, error: print }),
    Effect.provideService(Progress, (step) => Effect.sync(() => print(step))),
  )
  return { folder, failure, output: printed.join("\n") }
})

const readReport = Effect.fnUntraced(function* (folder: string) {
  const path = yield* Path.Path
  const files = yield* FileSystem.FileSystem
  return yield* Schema.decodeEffect(BenchReportJson)(
    yield* files.readFileString(path.join(folder, "results", "run.json")),
  )
})

describe("command", () => {
  it.layer(platform)((it) => {
    it.effect("runs the default suite if none is named, and says where the others are", () =>
      Effect.gen(function* () {
        const { failure, folder, output } = yield* run([])
        expect(failure).toBeUndefined()
        expect((yield* readReport(folder)).suites.map((suite) => suite.name)).toEqual(["glance"])
        expect(output).toContain("`deno task bench --help` lists all suites")
      }))

    it.effect("runs only the named suite, prints its table and writes it to both files", () =>
      Effect.gen(function* () {
        const { failure, folder, output } = yield* run(["throughput"])
        expect(failure).toBeUndefined()
        expect(output).toContain("| topology  | round trips | latency (ms) |")
        expect((yield* readReport(folder)).suites.map((suite) => suite.name)).toEqual(["throughput"])
        const page = yield* (yield* FileSystem.FileSystem).readFileString(`${folder}/results/run.html`)
        expect(page).toContain("<h3>Virtual time</h3>")
      }))

    it.effect("runs every suite with `all`, and fails if one fails, but keeps the results of the others", () =>
      Effect.gen(function* () {
        const { failure, folder, output } = yield* run(["all"])
        expect(failure?.message).toBe("failed: broken; the causes are above")
        expect(output).toContain("no quorum")
        expect((yield* readReport(folder)).suites.map((suite) => suite._tag)).toEqual(["Completed", "Failed"])
      }))

    it.effect("refuses an unknown suite and lists the known ones", () =>
      Effect.gen(function* () {
        const { failure, output } = yield* run(["latency"])
        expect(failure).toBeDefined()
        expect(output).toMatch(/Invalid value for argument <suite>: "latency"\. Expected:.*"throughput".*"broken"/)
      }))

    it.effect.each([
      { args: ["against"], why: "no commit is given: name one, as in `deno task bench against HEAD`" },
      { args: ["against", ""], why: "no commit is given" },
      { args: ["against", "--", "--all"], why: '"--all" looks like a flag, not like a commit: name one' },
      { args: ["against", "--all"], why: "Unrecognized flag: --all" },
      { args: ["against", "HEAD", "main"], why: 'Unexpected positional argument: "main"' },
      { args: ["throughput", "HEAD"], why: '`throughput` does not take "HEAD": name one suite at a time, or compare' },
      { args: ["page"], why: '`page` does not take "--json", "--html": it measures nothing' },
    ])("refuses $args before it measures or writes anything", ({ args, why }) =>
      Effect.gen(function* () {
        const { failure, folder, output } = yield* run(args)
        expect(failure).toBeDefined()
        expect(output).toContain(why)
        expect(yield* (yield* FileSystem.FileSystem).readDirectory(folder)).toEqual([])
      }))

    it.effect("records that a run had only one protocol", () =>
      Effect.gen(function* () {
        expect((yield* readReport((yield* run(["--protocol", "raft"])).folder)).protocol).toBe("raft")
        expect((yield* readReport((yield* run([])).folder)).protocol).toBeUndefined()
      }))

    it.effect("measures with full effort by default, and with less if the run is quick", () =>
      Effect.gen(function* () {
        expect((yield* run(["throughput"])).output).toContain("effort full")
        const quick = yield* run(["throughput", "--quick"])
        expect(quick.output).toContain("effort quick")
        expect((yield* readReport(quick.folder)).quick).toBe(true)
      }))

    it.effect("reports before it measures that it cannot write a result file", () =>
      Effect.gen(function* () {
        const { failure, folder, output } = yield* run(["throughput"], ".")
        expect(failure?.message).toContain(`cannot write ${folder}/results/.`)
        expect(output).not.toContain("Virtual time")
      }))
  })
})
