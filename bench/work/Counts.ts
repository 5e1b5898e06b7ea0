/**
 * Function calls by file, and the owners of the files.
 *
 * @module
 */
import { Array as Arr, Number as Num, Record, Schema } from "effect"

/** The function calls of one call, by file. */
export const Counts = Schema.Record(Schema.String, Schema.Finite)
export type Counts = typeof Counts.Type

/** Those who own code that a node runs. */
export const owners = ["Synod", "Effect", "libraries", "runtime"] as const

/** The root of the clone. */
const root = new URL("../..", import.meta.url).href

/** The name of a script, which is the same in every clone and for every version of a package. */
export const fileOf = (url: string): string =>
  url.includes("/node_modules/")
    ? url.replace(/^.*\/node_modules\//, "npm:")
    : url.startsWith(root)
    ? url.slice(root.length)
    : `runtime:${url.replace(/^ext:/, "") || "unnamed"}`

/** The owner of a file. The handlers of the bench count as Synod's. */
export const ownerOf = (file: string): typeof owners[number] => {
  if (file.startsWith("npm:")) return /^npm:@?effect\//.test(file) ? "Effect" : "libraries"
  return file.startsWith("runtime:") ? "runtime" : "Synod"
}

/** The counts per call, from those that a probe has taken by URL during so many calls. */
export const perCall = (byUrl: Record.ReadonlyRecord<string, number>, calls: number): Counts =>
  Record.map(
    Arr.groupBy(Object.entries(byUrl), ([url]) => fileOf(url)),
    (scripts) => Num.sumAll(scripts.map(([, count]) => count)) / calls,
  )

/** The function calls in all files. */
export const totalOf = (counts: Counts): number => Num.sumAll(Object.values(counts))

/** The files with the highest counts, in that order. */
export const largest = (counts: Counts, files: number): ReadonlyArray<readonly [file: string, count: number]> =>
  Object.entries(counts).toSorted(([, a], [, b]) => b - a).slice(0, files)
