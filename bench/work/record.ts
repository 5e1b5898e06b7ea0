/**
 * The record of function calls, and the rule that no case may rise above it.
 *
 * @module
 */
import { Array as Arr, Effect, FileSystem, Order, Record, Schema } from "effect"
import { Counts, largest, totalOf } from "./Counts.ts"
import type { ByCase } from "./measureCases.ts"

const recordFile = "bench/work/record.json"

/** The command that rewrites the record. */
export const rewriteCommand = "REWRITE_COUNTS=1 deno task test:system test/bench/work"

/** A case fails once its function calls have risen by this many percent. */
export const failingPercent = 3

/** How many files a complaint names. */
const namedFiles = 8

const Recorded = Schema.Record(Schema.String, Counts)

/** The recorded counts. */
export const readRecord = Effect.flatMap(
  FileSystem.FileSystem.use((files) => files.readFileString(recordFile)),
  Schema.decodeEffect(Schema.fromJsonString(Recorded)),
)

/** In the order of the files and with two decimals, so that a new record differs only where the work does. */
const tidy = (counts: Counts): Counts =>
  Record.fromEntries(
    Arr.sortWith(Object.entries(counts), ([file]) => file, Order.String)
      .map(([file, count]) => [file, Math.round(100 * count) / 100] as const)
      .filter(([, count]) => count > 0),
  )

/** Replaces the record. */
export const writeRecord = (counted: ByCase<Counts>) =>
  FileSystem.FileSystem.use((files) =>
    files.writeFileString(recordFile, `${JSON.stringify(Record.map(counted, tidy), null, 2)}\n`)
  )

const riseOf = (name: string, recorded: Counts, counted: Counts): ReadonlyArray<string> => {
  const before = totalOf(recorded)
  const after = totalOf(counted)
  const percent = 100 * (after - before) / before
  if (percent < failingPercent) return []
  const growth = Record.filter(Record.map(counted, (count, file) => count - (recorded[file] ?? 0)), (by) => by > 0)
  return [
    `"${name}" makes ${after.toFixed(0)} function calls, ${percent.toFixed(1)} % more than the recorded ${
      before.toFixed(0)
    }. These files grew most:`,
    ...largest(growth, namedFiles).map(([file, by]) => `  +${by.toFixed(1)} ${file}`),
  ]
}

/** What is wrong with these counts, and the cure. `undefined` if they have the cases of the record, and none has risen too far. */
export const complaintOf = (record: ByCase<Counts>, counted: ByCase<Counts>): string | undefined => {
  const lines = Arr.union(Object.keys(counted), Object.keys(record)).flatMap((name) => {
    const before = record[name]
    const after = counted[name]
    if (before === undefined) return [`"${name}" is not recorded.`]
    return after === undefined ? [`"${name}" is recorded, but was not counted.`] : riseOf(name, before, after)
  })
  const cure = `Remove the new work. If it is needed, rewrite ${recordFile} with \`${rewriteCommand}\`.`
  return lines.length === 0 ? undefined : [...lines, cure].join("\n")
}
