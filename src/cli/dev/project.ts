/**
 * Finds the project of a program, and the files that configure it.
 *
 * @module
 */
import { existsSync } from "node:fs"
import { dirname, join, resolve } from "node:path"

/** The files that tell the runtime how to resolve imports. */
export const manifestsIn = (directory: string): ReadonlyArray<string> =>
  ["deno.json", "deno.jsonc", "package.json"].map((name) => join(directory, name))

/** The nearest project around a program, or else the program's directory. */
export const projectOf = (program: string): string => {
  for (let at = dirname(program); at !== dirname(at); at = dirname(at)) {
    if (manifestsIn(at).some((file) => existsSync(file))) return at
  }
  return dirname(program)
}

/** Where `.env` may be. The first that exists counts. */
export const envFilesOf = (project: string): ReadonlyArray<string> => [resolve(".env"), join(project, ".env")]
