/**
 * Pinned numbers of states. One that changes shows that a change to the code has changed what a protocol can do. If that was
 * meant, run its test with `REWRITE_COUNTS=1`: it writes the new number into its own file.
 */
import { readFileSync, writeFileSync } from "node:fs"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { expect } from "@effect/vitest"

export interface Pinned {
  /** Compares a count with the pinned one. Call it last, so that a search that has failed rewrites nothing. */
  readonly expect: (count: number) => void
}

const withSeparators = (count: number): string => count.toLocaleString("en-US").replaceAll(",", "_")

/** The text of a file with another count in place of `pinned(before)`, which stands once on this line. */
export const repinned = (text: string, line: number, before: number, after: number): string => {
  const lines = text.split("\n")
  const parts = lines[line - 1]?.split(new RegExp(`\\bpinned\\((?:${before}|${withSeparators(before)})\\)`))
  if (parts?.length !== 2) throw new Error(`line ${line} does not have pinned(${before}) once; write ${after} by hand`)
  return lines.with(line - 1, parts.join(`pinned(${withSeparators(after)})`)).join("\n")
}

/** Pins a count. Write it as a literal. */
export const pinned = (before: number): Pinned => {
  const caller = new Error().stack?.split("\n")[2]
  return {
    expect: (count) => {
      if (count === before || process.env.REWRITE_COUNTS !== "1") {
        return expect(count, "a pinned count; REWRITE_COUNTS=1 rewrites it").toBe(before)
      }
      const [, url, line] = /(file:.+):(\d+):\d+/.exec(caller ?? "") ?? []
      if (url === undefined) throw new Error(`cannot tell where pinned(${before}) stands; write ${count} by hand`)
      const file = fileURLToPath(url)
      writeFileSync(file, repinned(readFileSync(file, "utf8"), Number(line), before, count))
    },
  }
}
