/**
 * How a program is started by the runtime that runs this one: Deno, or Node.
 *
 * @module
 */
import process from "node:process"

/** The arguments that run a main module: those of Deno or of Node, then the module. Arguments of the program follow. */
export const argumentsFor = (program: string): ReadonlyArray<string> =>
  process.versions.deno === undefined ? [...process.execArgv, program] : ["run", "-A", program]
