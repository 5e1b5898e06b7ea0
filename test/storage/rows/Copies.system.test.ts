/** What a disk syncs as it receives the files of a checkpoint. */
import { execFileSync } from "node:child_process"
import { readFileSync } from "node:fs"
import process from "node:process"
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { argumentsFor } from "../../../src/internal/program.ts"
import { temporaryDirectory } from "../sqlite/fixture.ts"

it.live("a copy is complete only once its bytes, the names of its files and its own name are synced", () =>
  Effect.map(temporaryDirectory, (directory) => {
    const trace = ["-f", "--seccomp-bpf", "-y", "-e", "/^(write|f(data)?sync|rename.*)$", "-o", `${directory}/calls`]
    const program = [process.execPath, ...argumentsFor("test/storage/rows/copyMain.ts"), directory]
    expect(execFileSync("strace", [...trace, ...program], { encoding: "utf8" })).toBe("complete\n")
    const calls = Array.from(
      readFileSync(`${directory}/calls`, "utf8").matchAll(/(write|sync|rename)\w*\(.*?\/(to\b[\w./-]*)[>"]/g),
      ([, call, path]) => `${call} ${path}`,
    )
    const writes = calls.flatMap((call, at) => call.startsWith("write") ? [[call, calls[at + 1]]] : [])
    expect(writes.length).toBeGreaterThan(3)
    for (const [write, next] of writes) expect(next).toBe(write?.replace("write", "sync"))
    expect(calls.slice(-3)).toEqual(["sync to/incoming.1", "rename to/incoming.1", "sync to"])
  }))
