/**
 * The counts of all cases, as sections of a report.
 *
 * @module
 */
import { Array as Arr, Record, Result } from "effect"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { largest, ownerOf, owners, totalOf } from "./Counts.ts"
import { type FunctionCalls, rounds } from "./functionCalls.ts"
import { gatedStages } from "./loads.ts"
import type { ByCase } from "./measureCases.ts"
import { failingPercent, rewriteCommand } from "./record.ts"
import type { Resources } from "./resources.ts"

/** How many files of a case are listed. */
const listedFiles = 12

const gatedCases = gatedStages.flatMap(({ loads }) => loads.flatMap(({ cases }) => cases))

/** The function calls of each case, by owner. */
export const byOwner = (counted: ByCase<FunctionCalls>): Section => ({
  title: "Function calls",
  measured:
    `The JavaScript functions that a node's main thread calls per call, message or row, in ${rounds} short rounds. The ` +
    "usual count takes the lower quartile of each file. The mean includes work that is put off, such as digests.",
  table: {
    columns: [
      { title: "case" },
      ...["usual", ...owners, "mean"].map((title) => ({ title, digits: 0 })),
      { title: "gated" },
    ],
    rows: Object.entries(counted).map(([name, { mean, usual }]) => [
      name,
      totalOf(usual),
      ...owners.map((owner) => totalOf(Record.filter(usual, (_, file) => ownerOf(file) === owner))),
      mean,
      gatedCases.includes(name) ? "yes" : "no",
    ]),
  },
  notes: [
    "Many callers call at the same moment, and so fill one batch. Computing takes no time on the clock of these nodes, so no " +
    "slice ends early. Puts of 16 bytes go to three members of which one is down, and all else to a single node.",
    `A system test fails if the usual count of a gated case rises by ${failingPercent} % over its record. \`${rewriteCommand}\` ` +
    "rewrites the record. The other cases depend on the timing between nodes, and do not repeat within 1 %.",
  ],
})

const notesOf = (all: ReadonlyArray<Resources>): ReadonlyArray<string> =>
  Arr.getFailures(all.map(({ systemCalls }) => systemCalls)).slice(0, 1).map(({ message }) =>
    "System calls were not counted. They need `strace` (`apt-get install strace`), and the right to trace a running " +
    `process. ${message.replace(/\s+/g, " ")}`
  )

/** The bytes and the system calls of each case. */
export const ofResources = (counted: ByCase<Resources>): Section => ({
  title: "Bytes and system calls",
  measured:
    "Means per call, message or row, on nodes with the real clock and after a warm-up. Bytes are those that the main " +
    "thread allocates on V8's heap. System calls are those of all threads. Both vary with timing, so neither is gated.",
  table: {
    columns: [{ title: "case" }, { title: "allocated", unit: "bytes", digits: 0 }, {
      title: "system calls",
      digits: 2,
    }],
    rows: Object.entries(counted).map(([name, { bytes, systemCalls }]) => [name, bytes, Result.getOrNull(systemCalls)]),
  },
  notes: notesOf(Object.values(counted)),
})

/** The busiest files of each case. */
export const byFile = (counted: ByCase<FunctionCalls>): Section => ({
  title: "Function calls by file",
  measured:
    `The ${listedFiles} files with the most calls in each usual count. \`bench/work/record.json\` has all files.`,
  table: {
    columns: [{ title: "case" }, { title: "file" }, { title: "function calls", digits: 1 }],
    rows: Object.entries(counted).flatMap(([name, { usual }]) =>
      largest(usual, listedFiles).map(([file, count]) => [name, file, count])
    ),
  },
})
