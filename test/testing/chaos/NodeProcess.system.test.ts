import { spawn } from "node:child_process"
import { once } from "node:events"
import { readFileSync } from "node:fs"
import process from "node:process"
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { fileURLToPath } from "node:url"
import { argumentsFor } from "../../../src/internal/program.ts"
import { temporaryDirectory } from "../../storage/sqlite/fixture.ts"
import { needs } from "../../support/programs.ts"
import { until } from "./echo.ts"

needs("prlimit", "setpriv")

/** The state of a process, as a letter of proc(5); `undefined` if there is no such process. */
const stateOf = (pid: number): string | undefined => {
  try {
    return /\) (\w)/.exec(readFileSync(`/proc/${pid}/stat`, "utf8"))?.[1]
  } catch {
    return undefined
  }
}

it.live("NodeProcess: ends with the process that started it, even if that is killed while the node is paused", () =>
  Effect.gen(function* () {
    const directory = yield* temporaryDirectory
    const parent = yield* Effect.acquireRelease(
      Effect.sync(() => {
        const program = fileURLToPath(new URL("./orphan.ts", import.meta.url))
        const child = spawn(process.execPath, [...argumentsFor(program), directory], {
          stdio: ["ignore", "pipe", "inherit"],
        })
        return { child, ended: once(child, "exit") }
      }),
      ({ ended }) => Effect.promise(() => ended),
    )
    const [said] = yield* Effect.promise(() => once(parent.child.stdout, "data"))
    const pid = Number(/node (\d+)/.exec(`${said}`)?.[1])
    yield* Effect.addFinalizer(() => Effect.sync(() => stateOf(pid) === "T" && process.kill(pid, "SIGKILL")))
    process.kill(pid, "SIGSTOP")
    yield* until(() => stateOf(pid) === "T")
    parent.child.kill("SIGKILL")
    yield* until(() => [undefined, "Z"].includes(stateOf(pid)))
    expect(stateOf(pid)).not.toBe("T")
  }))
