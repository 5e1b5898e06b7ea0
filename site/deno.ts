/**
 * Runs the tools of the site.
 *
 * @module
 */
import { spawnSync } from "node:child_process"

/** Runs Deno to its end. The tools warn of much that does not matter here, so their output is shown only if they fail. */
export const deno = (args: ReadonlyArray<string>, cwd = "."): void => {
  const { status, stderr, stdout } = spawnSync(Deno.execPath(), args, { cwd, encoding: "utf8" })
  if (status !== 0) throw new Error(`deno ${args.slice(0, 4).join(" ")} failed:\n${stdout}${stderr}`)
}
