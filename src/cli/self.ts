/**
 * This program: how to start it again, and the commit that it was built from.
 *
 * @module
 */
import { realpathSync } from "node:fs"
import { basename, dirname } from "node:path"
import process from "node:process"
import { pathToFileURL } from "node:url"
import { Effect } from "effect"
import * as Process from "../internal/process/Process.ts"
import { argumentsFor } from "../internal/process/program.ts"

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

/** The same command in the form that a user types. */
export const typed = (): ReadonlyArray<string> => [basename(process.execPath), ...argumentsFor(program())]

/** The commit of the source, with `-dirty` if files have changed since; "unknown" without a repository or git. */
export const commit: Effect.Effect<string, never, Process.Spawner> = Effect.gen(function* () {
  const args = ["-C", dirname(program()), "describe", "--always", "--dirty", "--abbrev=10"]
  return (yield* Process.output({ command: "git", args })).trim()
}).pipe(Effect.orElseSucceed(() => "unknown"))

/** The name of the command that simulates the days of a campaign. */
export const workerName = "simulate-days"
