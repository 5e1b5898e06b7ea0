/** How the command line interprets its arguments, within this process. */
import { readFileSync } from "node:fs"
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestConsole } from "effect/testing"
import { run } from "../../src/cli/command.ts"
import { release } from "../../src/serve/version.ts"
import { platform } from "./inProcess.ts"

/** The errors that a failing command line prints. */
const fault = (...args: ReadonlyArray<string>) =>
  Effect.gen(function* () {
    yield* Effect.flip(run(args))
    return (yield* TestConsole.errorLines).join("\n")
  }).pipe(Effect.provide(platform))

it("the version is the one of package.json. deno.json has none, so a linked clone serves a program that names any", () => {
  const versions = ["package.json", "deno.json"].map((file) => JSON.parse(readFileSync(file, "utf8")).version)
  expect(versions).toEqual([release, undefined])
})

it.effect.each(["1 millis", "99 millis", "31 days"])(
  "lock: a lease of %s is refused with the range",
  (lease) =>
    Effect.gen(function* () {
      const said = yield* fault("lock", "backup", "--nodes", "127.0.0.1:1", "--lease", lease, "--", "true")
      expect(said).toMatch(/Invalid value for flag --lease: "\d+ millis"\. Expected: 100 millis to 30 days$/)
    }),
)

it.effect.each(["1", "y", "on", "n", "false"])(
  "trace: %s after --shiviz is the file to draw",
  (file) =>
    Effect.gen(function* () {
      expect(yield* fault("trace", "--shiviz", file)).toContain(`cannot draw ${file}: `)
    }),
)

it.effect.each(["1", "n"])("simulate: %s after --keep-going is not its value", (word) =>
  Effect.gen(function* () {
    const said = yield* fault("simulate", "--protocol", "none of them", "--keep-going", word)
    expect(said).toContain(`Unexpected positional argument: "${word}"`)
  }))

it.effect.each([
  ["kv", "put", "opt", "-h"],
  ["kv", "put", "opt", "--help"],
  ["kv", "put", "opt", "--no-version"],
  ["kv", "put", "opt", "-v", "value"],
  ["kv", "put", "opt", "-x", "-v"],
  ["kv", "put", "opt", "--json"],
  ["kv", "put", "opt", "--json=x"],
  ["kv", "put", "opt", "--token"],
  ["kv", "put", "opt", "--"],
  ["kv", "put", "-v", "value"],
  ["kv", "get", "-v"],
  ["kv", "delete", "--version"],
])("%s %s %s %s: fails, and says where to put a text that looks like a flag", (args) =>
  Effect.gen(function* () {
    expect(yield* fault(...args)).toContain('begins with "-" after --, as in: synod kv put -- KEY VALUE')
  }))

it.effect.each([["put", "-v"], ["put", "-verbose"], ["put", "- milk"], ["cas", "-Xmx=1g"]])(
  "kv %s: %s after the key is the value, and later flags still count",
  ([command = "", value = ""]) =>
    Effect.gen(function* () {
      expect(yield* fault("kv", command, "opt", value, "--nodes", "localhost")).toContain(`"localhost" has no port`)
    }),
)

it.effect.each([["-v", "--", "true"], ["backup", "true", "-v"]])(
  "lock %s %s %s: fails, and does not run the command",
  (args) =>
    Effect.gen(function* () {
      expect(yield* fault("lock", ...args)).toContain("Put the command to run after --")
    }),
)

it.effect.each([["kv", "get", "--help"], ["kv", "put", "--json", "-h"], ["start", "--port", "7100", "--help"]])(
  "%s %s %s: shows help",
  (args) =>
    Effect.gen(function* () {
      yield* run(args)
      expect((yield* TestConsole.logLines).join("\n")).toContain("USAGE")
      expect(yield* TestConsole.errorLines).toEqual([])
    }).pipe(Effect.provide(platform)),
)

it.effect("the manual lists every command, and no other", () =>
  Effect.gen(function* () {
    yield* run(["--help"])
    const commands = (yield* TestConsole.logLines).join("\n").match(/(?<=^ {2})[a-z]+(?= {2})/gm)
    const [section = ""] = /^## Commands$.*?^## /ms.exec(readFileSync("docs/README.md", "utf8")) ?? []
    expect(commands).toContain("serve")
    expect(section.match(/(?<=\[`)[a-z]+/g)?.toSorted()).toEqual(commands?.toSorted())
  }).pipe(Effect.provide(platform)))

it.effect.each(["-v", "--help", "-1x"])("a flag accepts %s as its value", (value) =>
  Effect.gen(function* () {
    const said = yield* fault("kv", "get", "name", "--nodes", value)
    expect(said).toContain(`the nodes of a client: "${value}" has no port`)
  }))

it.effect("kv delete: refuses an empty prefix, which would match every key", () =>
  Effect.gen(function* () {
    expect(yield* fault("kv", "delete", "--prefix", "")).toContain("every key begins with an empty prefix")
    expect(yield* fault("kv", "delete", "--prefix", "a", "b")).toContain("Give either a key or --prefix")
    expect(yield* fault("kv", "delete")).toContain("Give either a key or --prefix")
  }))

it.effect("an error does not repeat control characters", () =>
  Effect.gen(function* () {
    const said = yield* fault("kv", "put", "a", "b", "\u001b]0;owned\u0007\u009b2J\r")
    expect(said).toContain("Unexpected positional argument")
    // deno-lint-ignore no-control-regex
    expect(said.replaceAll(/\u001b\[\d+m/g, "")).toMatch(/^[\n\x20-\x7e]+$/)
  }))
