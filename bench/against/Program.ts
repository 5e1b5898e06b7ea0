/**
 * The program `synod` of one side, with its own dependencies and its own caches.
 *
 * @module
 */
import { dirname } from "node:path"
import { Effect } from "effect"
import { type Options, output, type ProcessFailed, type Spawner } from "../../src/internal/Process.ts"

/** The command that runs `synod` with these arguments. */
export type Program = (...args: ReadonlyArray<string>) => Options

/**
 * Installs what the lock file of the sources pins for a main module. Packages come through the user's cache, so they are downloaded once.
 * Compiled code goes to the cache given, so both sides start cold and leave none of it behind.
 */
export const install = (
  sources: string,
  module: string,
  cache: string,
): Effect.Effect<Program, ProcessFailed, Spawner> => {
  const main = `${sources}/${module}`
  const flags = ["--quiet", "--config", `${sources}/deno.json`]
  const command = Deno.execPath()
  return Effect.as(
    output({ command, args: ["install", ...flags, "--entrypoint", main], env: { NO_COLOR: "1" } }),
    (...args: ReadonlyArray<string>) => ({
      command,
      args: ["run", ...flags, "--cached-only", "-A", main, ...args],
      // A node asks git for its version, which would find the clone around the sources and refresh its index.
      env: { DENO_DIR: cache, GIT_CEILING_DIRECTORIES: dirname(sources), NO_COLOR: "1" },
    }),
  )
}
