/**
 * How a program is started by the runtime that runs this one: Deno, or Node.
 *
 * @module
 */
import process from "node:process"

/**
 * An installed package is in use by this process. With `"nodeModulesDir": "auto"`, each further Deno would copy a linked
 * package again, and remove its files meanwhile.
 */
const keepsPackages = import.meta.url.includes("/node_modules/") ? ["--node-modules-dir=manual"] : []

/** The arguments that run a main module: those of Deno or of Node, then the module. Arguments of the program follow. */
export const argumentsFor = (program: string): ReadonlyArray<string> =>
  process.versions.deno === undefined ? [...process.execArgv, program] : ["run", "-A", ...keepsPackages, program]
