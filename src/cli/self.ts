/**
 * This program: how it was built and started, and how to start it again.
 *
 * @module
 */
import { realpathSync } from "node:fs"
import { basename, dirname } from "node:path"
import process from "node:process"
import { pathToFileURL } from "node:url"
import { Effect } from "effect"
import { findInProc } from "../internal/proc.ts"
import * as Process from "../internal/Process.ts"
import { argumentsFor } from "../internal/program.ts"
import { type CommandFailed, failure } from "./failure.ts"

/** The path of the main module, which may be a link to it. */
export const program = (): string => process.argv[1] ?? ""

/** The URL of the main module, in the form of error messages. */
export const url = (): string => {
  try {
    return pathToFileURL(realpathSync(program())).href
  } catch {
    // Code from an option of the runtime's command line has no file.
    return ""
  }
}

/** The command that runs this program. Append one of the program's own commands. */
export const command = (): { readonly command: string; readonly args: ReadonlyArray<string> } => ({
  command: process.execPath,
  args: argumentsFor(program()),
})

/** The command that runs this program, in the form that a user types. */
export const typed = (): ReadonlyArray<string> => [basename(process.execPath), ...argumentsFor(program())]

/** The commit of the source, with `-dirty` if files have changed since; "unknown" without a repository or git. */
export const commit: Effect.Effect<string, never, Process.Spawner> = Effect.gen(function* () {
  const args = ["-C", dirname(program()), "describe", "--always", "--dirty", "--abbrev=10"]
  return (yield* Process.output({ command: "git", args })).trim()
}).pipe(Effect.orElseSucceed(() => "unknown"))

/** The name of the command that simulates the days of a campaign. */
export const workerName = "simulate-days"

/** The name of the command that searches worlds for `check` and `explore`. */
export const jobsName = "check-jobs"

/** The name of the command that runs the node of `dev`. */
export const devNodeName = "dev-node"

/** Fails if this module is no longer a file of its own. Some commands start or recognize modules by their paths. */
export const refuseInBundle = (command: string): Effect.Effect<void, CommandFailed> =>
  /\/cli\/self\.[jt]s\b/.test(import.meta.url) ? Effect.void : failure(
    `"${command}" needs the files of Synod, and this program is a bundle: leave packages out of the bundle ` +
      "(esbuild: --packages=external)",
  )

// ---------------------------------------------------------------------------------------------------------------------
// What happens when the terminal is closed.

/** Whether SIGHUP is ignored: the first signal, and so the last bit. */
const isIgnored = (): boolean => findInProc("self/status", /^SigIgn:\s*[\da-f]*[13579bdf]$/m) !== undefined

/**
 * Whether standard input is write-only, as only `nohup` makes it. Deno 2.9.6 stops ignoring SIGHUP some 200 ms after
 * its start, which may be before this program is loaded.
 */
const isWriteOnly = (): boolean => findInProc("self/fdinfo/0", /^flags:\s*\d*1$/m) !== undefined

let outlives: boolean | undefined

/** Whether this process was started to outlive its terminal (`nohup`). */
export const outlivesTerminal = (): boolean => outlives ??= isIgnored() || isWriteOnly()

/**
 * From now on, SIGHUP stops this process like SIGTERM, or does nothing if the process was started to outlive its
 * terminal. Call it before anything listens to signals: with the first listener, Deno 2.9.6 stops ignoring SIGHUP.
 */
export const stopAtHangup = (): void => {
  let isOver = outlivesTerminal()
  process.on("SIGHUP", () => {
    // The terminal and the shell both send it, and a second signal would end this process at once.
    if (!isOver) process.kill(process.pid, "SIGTERM")
    isOver = true
  })
}
