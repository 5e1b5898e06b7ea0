/**
 * The version that a node reports.
 *
 * @module
 */
import { Context } from "effect"
import manifest from "../../package.json" with { type: "json" }

export const release: string = manifest.version

/**
 * The version of the program that runs the node. `synod status` shows it. A disk on which an invariant was violated
 * refuses the program until its version or its code changes. Default: the version of this package.
 */
export const Version: Context.Reference<string> = Context.Reference("@synod/synod/serve/Version", {
  defaultValue: () => release,
})
