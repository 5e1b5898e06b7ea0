import { readdirSync, readFileSync } from "node:fs"
import type { File } from "./rule.ts"

/**
 * The entries of `.gitignore`, and git's own folder. The rules read the disk, so that they can check an unpacked
 * archive too.
 */
const unread = new Set([
  ".git",
  "node_modules",
  "dist",
  "bench/results",
  "site/node_modules",
  "site/dist",
  "site/.pages",
])

/** What comes and goes while other tests run: their projects, and the configuration that Vitest has bundled. */
const scratch = /^(\.project-|vitest\.config\.ts\.timestamp-)/

const pathsUnder = (folder: string): ReadonlyArray<string> =>
  readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = folder === "." ? entry.name : `${folder}/${entry.name}`
    if (unread.has(path) || scratch.test(path)) return []
    if (entry.isDirectory()) return pathsUnder(path)
    return entry.isFile() ? [path] : []
  })

/** Every file of the project, or of one of its folders. Run it in the project's root. */
export const readTree = (folder = "."): ReadonlyArray<File> =>
  pathsUnder(folder).map((path) => ({ path, text: readFileSync(path, "utf8") }))
