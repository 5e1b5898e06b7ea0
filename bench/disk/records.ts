/**
 * The writes to measured disks. Each sync appends log entries of 300 bytes, and sets a cell as an acceptor does.
 *
 * @module
 */
import type { Write } from "../../src/storage/mod.ts"

const entry = { round: 3, node: "a", command: { id: "c".repeat(24), value: "v".repeat(226) } }

/** The length of an entry as JSON, in bytes. */
export const entryBytes = JSON.stringify(entry).length

/** The writes that append this many entries to a log, from this index on. Now and then they compact it. */
export const appends = (firstIndex: number, count: number): ReadonlyArray<Write> => [
  { _tag: "SetCell", cell: "Replica.promised/", value: { round: 3, node: "a" } },
  {
    _tag: "ChangeLog",
    log: "Replica.log/",
    firstIndex: firstIndex - firstIndex % 10_000,
    endIndex: firstIndex + count,
    writes: Array.from({ length: count }, (_, offset) => ({ index: firstIndex + offset, value: entry })),
  },
]
