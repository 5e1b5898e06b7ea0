/**
 * The version of this program.
 *
 * @module
 */
import { Context, Effect } from "effect"
import type { Spawner } from "../internal/process/Process.ts"
import * as Self from "./self.ts"

/** The version of this package, as in `deno.json`. */
export const release = "0.1.0"

/** The release, followed by `+` and the commit if the program runs from a git checkout. */
export const version: Effect.Effect<string, never, Spawner> = Effect.map(
  Self.commit,
  (commit) => commit === "unknown" ? release : `${release}+${commit}`,
)

/** The version that a node reports. Default: the release. */
export const Version: Context.Reference<string> = Context.Reference("@synod/synod/cli/Version", {
  defaultValue: () => release,
})
