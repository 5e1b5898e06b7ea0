/**
 * The version that a node reports.
 *
 * @module
 */
import { Context } from "effect"

/** The version of this package, as in `deno.json`. */
export const release = "0.1.0"

/**
 * The version of the program that runs the node. `synod status` shows it, and a disk refuses a version that has violated
 * an invariant on it. Default: the version of this package.
 */
export const Version: Context.Reference<string> = Context.Reference("@synod/synod/serve/Version", {
  defaultValue: () => release,
})
