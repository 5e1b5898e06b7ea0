/** Comparisons with a commit, in repositories that these tests make. They need git, tar and Linux. */
import { expect, it } from "@effect/vitest"
import { Effect, Fiber, FileSystem, Schedule, Schema } from "effect"
import { copyCommit, copyTree, resolve } from "../../bench/against/git.ts"
import { against } from "../../bench/against/suite.ts"
import { platform } from "../../bench/harness/platform.ts"
import { Progress } from "../../bench/harness/Progress.ts"
import { TemporaryParent } from "../../bench/harness/temporaryDirectory.ts"
import { output } from "../../src/internal/Process.ts"
import { signal } from "../../src/internal/program.ts"
import { BenchReportJson } from "../../src/testing/compare/report/Report.ts"

const newFolder = Effect.flatMap(FileSystem.FileSystem, (files) => files.makeTempDirectoryScoped())

const git = (clone: string, ...args: ReadonlyArray<string>) =>
  output({
    command: "git",
    args: ["-C", clone, "-c", "user.name=Test", "-c", "user.email=test@example.org", ...args],
    env: { GIT_CONFIG_GLOBAL: "/dev/null" },
  }).pipe(Effect.mapError(({ message }) => new Error(`${message}\nif git is missing: apt-get install git`)))

const commitAll = (clone: string) =>
  Effect.forEach([["init"], ["add", "."], ["commit", "-m", "first words"]], (args) => git(clone, ...args))

const write = Effect.fnUntraced(function* (clone: string, texts: Record<string, string>) {
  const files = yield* FileSystem.FileSystem
  yield* files.makeDirectory(`${clone}/src/cli`, { recursive: true })
  for (const [path, text] of Object.entries(texts)) yield* files.writeFileString(`${clone}/${path}`, text)
})

/** A repository with one commit of these files. */
const cloneOf = (texts: Record<string, string>) =>
  Effect.tap(newFolder, (clone) => Effect.andThen(write(clone, texts), commitAll(clone)))

/** Every file under a folder, with its content. */
const filesIn = Effect.fnUntraced(function* (folder: string) {
  const files = yield* FileSystem.FileSystem
  const found: Record<string, string> = {}
  for (const path of yield* files.readDirectory(folder, { recursive: true })) {
    const file = `${folder}/${path}`
    if ((yield* files.stat(file)).type === "File") found[path] = yield* files.readFileString(file)
  }
  return found
})

const prepare = (clone: string, parent: string) =>
  Effect.scoped(against(clone, "HEAD")).pipe(
    Effect.provideService(TemporaryParent, parent),
    Effect.provideService(Progress, () => Effect.void),
  )

/** A program that never serves. */
const idle = "setInterval(() => {}, 1000)"

it.layer(platform, { excludeTestServices: true })((it) => {
  it.effect("`deno task bench against HEAD` writes every ratio, and leaves the clone as it was", () =>
    Effect.gen(function* () {
      const files = yield* FileSystem.FileSystem
      const clone = yield* newFolder
      yield* copyTree(".", clone)
      yield* commitAll(clone)
      // Whatever refreshes the index now changes it.
      yield* files.utimes(`${clone}/LICENSE`, 1, 1)
      const index = yield* files.readFileString(`${clone}/.git/index`)
      const args = ["task", "--config", `${clone}/deno.json`, "bench", "against", "HEAD", "--quick"]
      expect(yield* output({ command: Deno.execPath(), args })).toContain("| puts per second, 256 clients")

      const results = `${clone}/bench/results`
      const { suites } = yield* Schema.decodeEffect(BenchReportJson)(
        yield* files.readFileString(`${results}/latest.json`),
      )
      const rows = suites.flatMap((suite) => suite._tag === "Completed" ? suite.report.sections : [])
        .flatMap(({ table }) => table.rows)
      expect(rows).toHaveLength(10)
      for (const figure of rows.flatMap((row) => row.slice(2, 5))) expect(figure).toBeGreaterThan(0)
      expect((yield* files.readDirectory(results)).toSorted()).toEqual(["latest.html", "latest.json"])
      expect(yield* files.readFileString(`${clone}/.git/index`)).toBe(index)
      expect(yield* git(clone, "status", "--porcelain")).toBe("")
    }))

  it.effect("copies the commit as it was, and the tree as it is", () =>
    Effect.gen(function* () {
      const committed = { ".gitignore": "ignored", "changed": "old", "deleted": "old" }
      const [clone, copies] = [yield* cloneOf(committed), yield* newFolder]
      yield* write(clone, { "changed": "new", "src/a new ü": "new", "ignored": "new" })
      yield* (yield* FileSystem.FileSystem).remove(`${clone}/deleted`)
      const before = yield* filesIn(clone)
      yield* copyCommit(clone, yield* resolve(clone, "HEAD"), `${copies}/commit`)
      yield* copyTree(clone, `${copies}/tree`)
      expect(yield* filesIn(`${copies}/commit`)).toEqual(committed)
      expect(yield* filesIn(`${copies}/tree`)).toEqual({
        ".gitignore": "ignored",
        "changed": "new",
        "src/a new ü": "new",
      })
      expect(yield* filesIn(clone)).toEqual(before)
    }))

  it.effect("takes any name of a commit, and refuses other names", () =>
    Effect.gen(function* () {
      const clone = yield* cloneOf({ file: "" })
      yield* git(clone, "tag", "-a", "-m", "a release", "v1")
      const hash = (yield* git(clone, "rev-parse", "HEAD")).trim()
      for (const name of ["HEAD", hash, "v1", ":/first words"]) {
        expect(yield* resolve(clone, name)).toBe(hash.slice(0, 7))
      }
      for (const name of ["nothing", "HEAD~1", "HEAD:file", "HEAD..HEAD", "^HEAD", "0".repeat(40)]) {
        expect((yield* Effect.flip(resolve(clone, name))).message).toContain(`has no commit "${name}": choose one`)
      }
    }))

  it.effect("refuses a folder that is not a clone, even inside another repository", () =>
    Effect.gen(function* () {
      for (const folder of [yield* newFolder, `${yield* cloneOf({ file: "" })}/src`]) {
        expect(yield* Effect.flip(resolve(folder, "HEAD"))).toMatchObject({ _tag: "NotAClone" })
      }
    }))

  const broken = 'console.log("usage"); console.error("no such command"); Deno.exit(2)'
  it.effect.each([
    { name: "commit", committed: { "src/cli/main.ts": broken }, now: idle, complaint: "no such command" },
    { name: "commit", committed: {}, now: idle, complaint: "src/cli/main.ts" },
    { name: "the working tree", committed: { "src/cli/main.ts": idle }, now: broken, complaint: "no such command" },
  ])(
    "names the side that does not start, with its complaint: $name, $complaint",
    ({ committed, complaint, name, now }) =>
      Effect.gen(function* () {
        const [clone, parent] = [yield* cloneOf({ "deno.json": "{}", ...committed }), yield* newFolder]
        yield* write(clone, { "src/cli/main.ts": now })
        const { message } = yield* Effect.flip(prepare(clone, parent))
        expect(message).toMatch(new RegExp(`^${name}( \\w+)? does not start: `))
        expect(message).toContain(complaint)
        expect(yield* (yield* FileSystem.FileSystem).readDirectory(parent)).toEqual([])
      }),
  )

  it.effect("leaves no process and no file when it is interrupted", () =>
    Effect.gen(function* () {
      const files = yield* FileSystem.FileSystem
      const [parent, started] = [yield* newFolder, yield* newFolder]
      const main = `Deno.writeTextFileSync(${JSON.stringify(started)} + "/" + Deno.pid, ""); ${idle}`
      const run = yield* Effect.forkChild(
        prepare(yield* cloneOf({ "deno.json": "{}", "src/cli/main.ts": main }), parent),
      )
      const pids = yield* Effect.repeat(files.readDirectory(started), {
        until: (pids) => pids.length === 2,
        schedule: Schedule.spaced("20 millis"),
      })
      yield* Fiber.interrupt(run)
      expect(pids.filter((pid) => signal(Number(pid), 0))).toEqual([])
      expect(yield* files.readDirectory(parent)).toEqual([])
    }))
})
