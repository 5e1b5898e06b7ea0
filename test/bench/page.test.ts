import { describe, expect, it } from "@effect/vitest"
import { Effect, FileSystem, Schema } from "effect"
import { platform } from "../../bench/harness/platform.ts"
import type { Excerpt } from "../../bench/page/contents.ts"
import { type Page, writePage } from "../../bench/page/page.ts"
import {
  type BenchReport,
  BenchReportJson,
  formatMachine,
  type SuiteResult,
} from "../../src/testing/compare/report/Report.ts"
import { report, section } from "../testing/compare/fixture.ts"

const { title } = section

const resultOf = (name: string, measured = `${name} as it was`): SuiteResult => ({
  _tag: "Completed",
  name,
  title: `Suite ${name}`,
  description: `About ${name}`,
  elapsedMs: 1,
  report: { sections: [{ ...section, measured }, { ...section, title: "Unchosen" }], notes: [`Advice on ${name}`] },
})

const runOf = (...suites: ReadonlyArray<SuiteResult>): BenchReport => ({ ...report, quick: false, suites })

const both = runOf(resultOf("a"), resultOf("b"))

/** A page of the suites `a` and `b` in a new folder. */
const newPage = Effect.fnUntraced(
  function* (ofA: ReadonlyArray<Excerpt> = [{ title }], headlines: ReadonlyArray<string> = []) {
    const files = yield* FileSystem.FileSystem
    const folder = yield* files.makeTempDirectoryScoped()
    const page: Page = {
      file: `${folder}/page.md`,
      headlines: { file: `${folder}/headlines.md`, suites: headlines },
      recorded: `${folder}/recorded`,
      suites: [{ name: "a", description: "About a" }, { name: "b", description: "About b" }],
      contents: { a: ofA, b: [{ title }] },
    }
    /** Records runs, and returns the page. */
    const record = Effect.fnUntraced(function* (...runs: ReadonlyArray<BenchReport>) {
      const given = yield* Effect.forEach(runs, (run, index) =>
        Effect.as(
          files.writeFileString(`${folder}/${index}.json`, Schema.encodeSync(BenchReportJson)(run)),
          `${folder}/${index}.json`,
        ))
      yield* writePage(page, given)
      return yield* files.readFileString(page.file)
    })
    const written = Effect.forEach(
      [page.file, `${page.recorded}/a.json`, `${page.recorded}/b.json`],
      (file) => files.readFileString(file),
    )
    return { folder, page, record, written }
  },
)

const partOfA = (text: string): string => text.slice(text.indexOf("## Suite a"), text.indexOf("## Suite b"))

describe("the page of benchmarks", () => {
  it.layer(platform)((it) => {
    it.effect("leaves the figures of a headline suite to the manual's page", () =>
      Effect.gen(function* () {
        const { page, record } = yield* newPage([{ title }], ["b"])
        expect((yield* record(both)).match(/^## .*/gm)).toEqual(["## Suite a"])
        const headlines = yield* (yield* FileSystem.FileSystem).readFileString(page.headlines.file)
        expect(headlines.match(/^## .*/gm)).toEqual(["## Suite b"])
      }))

    it.effect("has the machine, and for each suite its row, its command, its chosen tables and its notes", () =>
      Effect.gen(function* () {
        const text = yield* (yield* newPage()).record(runOf(resultOf("b")), runOf(resultOf("a")))
        expect(text).toContain("CPU, 2 cores, 23.5 GiB, linux; Deno 2")
        expect(text).toMatch(/^\| `a` +\| About a +\|$/m)
        expect(text.match(/^##+ .*/gm)).toEqual(["## Suite a", `### ${title}`, "## Suite b", `### ${title}`])
        for (
          const part of [
            "`deno task bench a`",
            "a as it was",
            "| 3 regions |         1.0 |        1,235 |",
            "- Advice on a",
          ]
        ) {
          expect(partOfA(text)).toContain(part)
        }
        expect(text).not.toContain("measured & stated")
      }))

    it.effect("shows only the rows and columns of an excerpt, and the notes that it asks for", () =>
      Effect.gen(function* () {
        const { record } = yield* newPage([{
          title,
          rows: { topology: ["LAN"] },
          without: ["round trips"],
          hasNotes: true,
        }])
        const part = partOfA(yield* record(both))
        expect(part.match(/^\|.*/gm)).toEqual([
          "| topology | latency (ms) |",
          "| :------- | -----------: |",
          "| LAN      |        0.200 |",
        ])
        expect(part).toContain("measured & stated")
      }))

    it.effect("names the commit under each table whose run has one", () =>
      Effect.gen(function* () {
        const { record } = yield* newPage([{ title }, { title: "Unchosen" }])
        const text = yield* record({ ...runOf(resultOf("a")), commit: "0123abcd" }, runOf(resultOf("b")))
        expect(partOfA(text).match(/\|\n\nMeasured at commit 0123abcd\./g)).toHaveLength(2)
        expect(text.match(/Measured at/g)).toHaveLength(2)
      }))

    it.effect("only lists a suite without excerpts, and refuses to drop its results in silence", () =>
      Effect.gen(function* () {
        const { record } = yield* newPage([])
        const text = yield* record(runOf(resultOf("b")))
        expect(text).toMatch(/^\| `a` +\| About a +\|$/m)
        expect(text.match(/^## .*/gm)).toEqual(["## Suite b"])
        expect((yield* Effect.flip(record(both))).message).toContain('no place for "a": choose its sections')
      }))

    it.effect("renews one suite, and keeps the others", () =>
      Effect.gen(function* () {
        const { record } = yield* newPage()
        const before = yield* record(both)
        const after = yield* record(runOf(resultOf("b", "b earlier")), runOf(resultOf("b", "b anew")))
        expect(after).toBe(before.replace("b as it was", "b anew"))
        expect(yield* record()).toBe(after)
      }))

    it.effect("moves to another machine with all suites at once", () =>
      Effect.gen(function* () {
        const { record } = yield* newPage()
        yield* record(both)
        expect(yield* record({ ...both, machine: { ...both.machine, cpu: "Another" } })).toContain("Another, 2 cores")
      }))

    const again = runOf(resultOf("b", "b anew"))
    const failed: SuiteResult = { _tag: "Failed", name: "b", title: "", description: "", elapsedMs: 1, cause: "boom" }
    const skipped: SuiteResult = { ...failed, _tag: "Completed", report: { sections: [] } }

    it.effect.each([{ cores: 8 }, { deno: "3" }, { effect: "5" }])(
      "names the machine under the one suite that ran with %o",
      (other) =>
        Effect.gen(function* () {
          const { record } = yield* newPage()
          expect(yield* record(both)).not.toContain("on another machine")
          const machine = { ...again.machine, ...other }
          const parts = (yield* record({ ...again, machine })).split("Measured on another machine or runtime: ")
          expect(parts).toHaveLength(2)
          expect(parts[1]).toMatch(/b anew/)
          expect(parts[1]!.startsWith(formatMachine(machine))).toBe(true)
        }),
    )

    it.effect.each<{ readonly what: string; readonly run: BenchReport; readonly why: RegExp }>([
      { what: "a quick run", run: { ...again, quick: true }, why: /0\.json is from a quick run.*without --quick/ },
      { what: "one protocol", run: { ...again, protocol: "raft" }, why: /only the protocol raft.*without --protocol/ },
      { what: "a failure", run: runOf(resultOf("a", "a anew"), failed), why: /failure of "b".*deno task bench b / },
      {
        what: "a skipped suite",
        run: runOf(skipped),
        why: /"b" have no section "Virtual time".*programs that it needs/,
      },
      { what: "an unfinished run", run: runOf(), why: /no suite has ended/ },
      { what: "a comparison", run: runOf(resultOf("against")), why: /"against", which is not a suite of the page/ },
    ])("refuses $what, says why, and writes nothing", ({ run, why }) =>
      Effect.gen(function* () {
        const { record, written } = yield* newPage()
        yield* record(both)
        const before = yield* written
        expect((yield* Effect.flip(record(run))).message).toMatch(why)
        expect(yield* written).toEqual(before)
      }))

    it.effect("names the suites that have no results", () =>
      Effect.gen(function* () {
        expect((yield* Effect.flip((yield* newPage()).record(again))).message).toContain(
          "there are no results of a: run",
        )
      }))

    it.effect.each<{ readonly excerpt: Excerpt; readonly why: string }>([
      { excerpt: { title, without: ["speed"] }, why: 'no column "speed"' },
      { excerpt: { title, rows: { speed: [1] } }, why: 'no column "speed"' },
      { excerpt: { title, rows: { topology: ["LAN", "WAN"] } }, why: 'no row with "WAN"' },
    ])("refuses an excerpt if the results have $why", ({ excerpt, why }) =>
      Effect.gen(function* () {
        expect((yield* Effect.flip((yield* newPage([excerpt])).record(both))).message).toContain(why)
      }))

    it.effect("refuses a file that is missing, or holds no results", () =>
      Effect.gen(function* () {
        const { folder, page } = yield* newPage()
        const file = `${folder}/other.json`
        expect((yield* Effect.flip(writePage(page, [file]))).message).toContain(`cannot read ${file}`)
        yield* (yield* FileSystem.FileSystem).writeFileString(file, "{}")
        expect((yield* Effect.flip(writePage(page, [file]))).message).toContain(`${file} does not hold results`)
      }))
  })
})
