/** Only their owner can use files that contain the clients' data, and git ignores them. */
import { execFileSync } from "node:child_process"
import { chmodSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs"
import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { write } from "../../src/cli/pipes.ts"
import { makeDataDirectory } from "../../src/internal/files.ts"
import { temporaryDirectory } from "../storage/sqlite/fixture.ts"
import { needs } from "../support/programs.ts"

needs("git")

const modeOf = (path: string) => (statSync(path).mode ?? 0) & 0o777
const isData = (name: string) => name === "secret"

describe("synod writes", () => {
  it.effect("files, such as drawn traces, that only their owner can read", () =>
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      chmodSync(directory, 0o755)
      yield* write(`${directory}/page.html`, "what clients wrote")
      expect(modeOf(`${directory}/page.html`)).toBe(0o600)
    }).pipe(Effect.provide(NodeFileSystem.layer)))

  it.effect("a data directory that only its owner can use, and that git ignores", () =>
    Effect.gen(function* () {
      const root = yield* temporaryDirectory
      const git = (...args: ReadonlyArray<string>) => execFileSync("git", ["-C", root, ...args], { encoding: "utf8" })
      git("init", "--quiet")
      const directory = `${root}/.synod`
      yield* makeDataDirectory(directory, isData)
      expect(modeOf(directory)).toBe(0o700)
      writeFileSync(`${directory}/secret`, "s3cret")
      expect(git("status", "--short")).toBe("")
      // The state that an earlier version left.
      rmSync(`${directory}/.gitignore`)
      expect(git("status", "--short")).not.toBe("")
      yield* makeDataDirectory(directory, isData)
      expect(git("status", "--short")).toBe("")
    }).pipe(Effect.provide(NodeFileSystem.layer)))

  it.effect("no .gitignore into a directory with other files, such as a project", () =>
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      writeFileSync(`${directory}/deno.json`, "{}")
      yield* makeDataDirectory(directory, isData)
      expect(readdirSync(directory).map((name) => name)).toEqual(["deno.json"])
    }).pipe(Effect.provide(NodeFileSystem.layer)))
})
