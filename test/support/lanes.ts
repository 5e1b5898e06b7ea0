/**
 * Sorts the system tests into those that wait for the real world, and those that only compute. The gate runs the second kind at
 * a lower priority, on whatever time the first leaves idle.
 */
import { existsSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { memoize } from "../../src/internal/memoize.ts"

/** Signs of processes, sockets, real disks, browsers and real time. */
const realWorld = [
  /"node:(child_process|http|https|net|os|tls|worker_threads)"/,
  /\bDeno\.(Command|listen|makeTemp|serve)/,
  /"playwright-core"/,
  /\/(network\/websocket|storage\/sqlite|src\/cli\/(mod|program)\.ts|time\/timeLimit\.ts)/,
  /\b(fetch|performance\.now)\(/,
]

/** The helpers that a file imports. All of `src` can reach the real world, and a quoted program may name any path. */
const helpersOf = (path: string, text: string): ReadonlyArray<string> =>
  Array.from(text.matchAll(/(?<=(?:from|import) ")\.[^"]+\.tsx?(?=")/g))
    .map(([relative]) => join(dirname(path), relative))
    .filter((target) => !target.startsWith("src/") && existsSync(target))

const read = memoize((path: string) => {
  const text = readFileSync(path, "utf8")
  return { isReal: realWorld.some((sign) => sign.test(text)), helpers: helpersOf(path, text) }
})

/** Whether a test file, or a helper that it imports, uses the real world. The path is relative to the project's root. */
export const usesRealWorld = (file: string): boolean => {
  const reached = new Set([file])
  for (const path of reached) {
    const { helpers, isReal } = read(path)
    if (isReal) return true
    for (const helper of helpers) reached.add(helper)
  }
  return false
}
