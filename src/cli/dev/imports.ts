/**
 * Which files a program imports. Its process lists them in a file as the runtime resolves them, and `dev` reads that list.
 *
 * @module
 */
import { appendFileSync, readFileSync } from "node:fs"
import { registerHooks } from "node:module"
import { fileURLToPath } from "node:url"

/** The variable that names the list. */
export const listVariable = "DEV_IMPORTS_OF_SYNOD"

/** Lists each file that this process imports from now on, except those of installed packages. */
export const record = (list: string): void => {
  const listed = new Set<string>()
  const note = (url: string | undefined) => {
    if (url === undefined || !url.startsWith("file:") || url.includes("/node_modules/") || listed.has(url)) return
    listed.add(url)
    appendFileSync(list, `${url}\n`)
  }
  registerHooks({
    resolve(specifier, context, next) {
      // The path as it is written may be a link that changes, or a file that is yet to be made.
      if (specifier.startsWith(".")) note(URL.parse(specifier, context.parentURL)?.href)
      const resolved = next(specifier, context)
      note(resolved.url)
      return resolved
    },
  })
}

/** The paths in a list so far. */
export const read = (list: string): ReadonlyArray<string> =>
  readFileSync(list, "utf8").split("\n").slice(0, -1).map((url) => fileURLToPath(url))
