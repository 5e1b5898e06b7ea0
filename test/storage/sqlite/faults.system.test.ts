/**
 * A failing disk is not called damaged, and a disk that takes no writes is refused. The system's errors are real: Linux
 * refuses to read the start of a process's memory (EIO), and /dev/full takes no writes (ENOSPC).
 */
import { spawnSync } from "node:child_process"
import { readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { describe, expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { vi } from "vitest"
import { argumentsFor } from "../../../src/internal/program.ts"
import { explain } from "../../../src/storage/sqlite/failures.ts"
import { filesOf } from "../../../src/storage/sqlite/files.ts"
import { DirectoryRefused } from "../../../src/storage/sqlite/mod.ts"
import { Records } from "../../../src/storage/sqlite/Records.ts"
import { needs } from "../../support/programs.ts"
import { applyAll, change, set } from "../model.ts"
import { optionsFor, syncEach, temporaryDirectory, using } from "./fixture.ts"

needs("prlimit")

const unreadable = "/proc/self/mem"
const full = "/dev/full"

const replace = (path: string, by: string): void => {
  rmSync(path)
  symlinkSync(by, path)
}

const refusal = (directory: string, start: "new" | "existing" = "existing"): DirectoryRefused | undefined => {
  try {
    using(optionsFor(directory, start), () => {})
  } catch (cause) {
    if (cause instanceof DirectoryRefused) return cause
    throw cause
  }
}

/** The directory of a node that has synced something and was stopped. */
const used = Effect.map(temporaryDirectory, (directory) => {
  using(
    optionsFor(directory, "new"),
    (opened) => syncEach(opened, [[set("promised", 1)], [change("log", 0, 1, { 0: 1 })]]),
  )
  return directory
})

describe("SqliteStorage: a disk that cannot be read", () => {
  it.effect("is not called damaged, even if SQLite says so about a page that it could not read", () =>
    Effect.gen(function* () {
      const files = filesOf(yield* used)
      const malformed = new Error("database disk image is malformed")
      expect(explain(malformed, files)).toMatchObject({ isDamage: true, problem: expect.stringMatching(/malformed/) })
      replace(files.database, unreadable)
      const { isDamage, problem } = explain(malformed, files)
      expect(isDamage).toBe(false)
      expect(problem).toMatch(/synod\.db" cannot be read: EIO: i\/o error, .*may be undamaged: check the disk/)
      expect(problem).not.toMatch(/replaced/)
    }))

  it.effect.each(["synod.db", "synced", "journal-0000000001"])(
    "an unreadable %s refuses the start with the system's error",
    (name) =>
      Effect.gen(function* () {
        const directory = yield* used
        replace(`${directory}/${name}`, unreadable)
        expect(refusal(directory)).toMatchObject({
          reason: "Unusable",
          problem: expect.stringMatching(/EIO: i\/o error, .*check the disk/),
        })
      }),
  )

  it.effect("is not called damaged if it was misread once, and is good when read again", () =>
    Effect.gen(function* () {
      const directory = yield* used
      const check = vi.spyOn(Records, "replay")
      yield* Effect.addFinalizer(() => Effect.sync(() => check.mockRestore()))
      check.mockImplementationOnce(() => {
        throw new Error("database disk image is malformed")
      })
      expect(refusal(directory)).toMatchObject({
        reason: "Unusable",
        problem: expect.stringMatching(/all of it was good when read again: check the disk/),
      })
      expect(refusal(directory)).toBe(undefined)
    }))
})

describe("SqliteStorage: a disk that takes no writes", () => {
  it.effect("is called full if the system says so, even if SQLite reports an I/O error", () =>
    Effect.gen(function* () {
      const files = filesOf(yield* used)
      const before = readFileSync(files.database)
      const error = new Error("disk I/O error")
      expect(explain(error, files).problem).toMatch(/^disk I\/O error; .*check the disk/)
      symlinkSync(full, files.probe)
      expect(explain(error, files).problem).toMatch(/no space left .*; make room on the disk/i)
      expect(readFileSync(files.database)).toEqual(before)
    }))

  it.effect("is called full at the next start too, if it filled up while the directory was created", () =>
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      // The state at that moment: the marker exists, but there was no room for its line.
      for (const name of ["lock", "unfinished.db", "synced"]) writeFileSync(`${directory}/${name}`, "")
      symlinkSync(full, filesOf(directory).probe)
      expect(refusal(directory)).toMatchObject({ reason: "Unusable", problem: expect.stringMatching(/make room/) })
      expect(refusal(directory)).toMatchObject({ reason: "Empty", problem: expect.stringMatching(/was interrupted/) })
      expect(refusal(directory, "new")).toBe(undefined)
      expect(using(optionsFor(directory), ({ records }) => records.load())).toEqual(applyAll([]))
    }))

  it.effect("stops the node once its journal cannot grow, and keeps what was acknowledged", () =>
    Effect.gen(function* () {
      const directory = yield* used
      const program = fileURLToPath(new URL("./limited.ts", import.meta.url))
      const command = ["-c", `trap "" XFSZ; exec "$@"`, "sh", process.execPath, ...argumentsFor(program), directory]
      const { stderr, stdout } = spawnSync("sh", command, { encoding: "utf8" })
      const Outcome = Schema.fromJsonString(
        Schema.Struct({ synced: Schema.Int, failed: Schema.String }),
      )
      const outcome = Schema.decodeUnknownSync(Outcome)(stdout || stderr)
      expect(outcome.failed).toMatch(/file too large.*ulimit -f/i)
      expect(outcome.synced).toBeGreaterThan(100)
      const { logs } = using(optionsFor(directory), ({ records }) => records.load())
      expect(logs.get("log")?.entries.length).toBeGreaterThanOrEqual(outcome.synced)
    }))
})
