/**
 * What chaos and a lying process tell each other. Orders are in a file, so that a restarted process finds them. The
 * process prints how many lies it has told.
 *
 * @module
 */
import { readFileSync, renameSync, writeFileSync } from "node:fs"
import { Schema, Struct } from "effect"
import { Fault } from "../../faults/Fault.ts"

/** What a lying process does now. */
export const Orders = Schema.Struct({
  isTwin: Schema.Boolean,
  faults: Schema.Array(Fault),
})
export type Orders = typeof Orders.Type

/** Replaces the orders in a file at once. */
export const write = (file: string, orders: Orders): void => {
  writeFileSync(`${file}.new`, JSON.stringify(orders))
  renameSync(`${file}.new`, file)
}

const decodeOrders = Schema.decodeSync(Schema.fromJsonString(Orders))

export const read = (file: string): Orders => decodeOrders(readFileSync(file, "utf8"))

/** Numbers of lies, by kind. */
export const Counts = Schema.Struct({
  /** Messages that differ from the true ones. */
  changed: Schema.Natural,
  /** Earlier messages that were sent again. */
  resent: Schema.Natural,
  /** Messages from twins, to peers that have talked to them. */
  ofTwins: Schema.Natural,
  /** Answers to clients that differ from the true ones. */
  answers: Schema.Natural,
  /** Reads that had to be current, and were answered from the liar's own state. */
  reads: Schema.Natural,
})
export type Counts = typeof Counts.Type

/** Notes one lie. */
export type Count = (kind: keyof Counts) => void

export const none: Counts = { changed: 0, resent: 0, ofTwins: 0, answers: 0, reads: 0 }

export const isAny = (counts: Counts): boolean => Object.values(counts).some((count) => count > 0)

const opening = "has lied: "

/** The line by which a process reports new lies. */
export const lineOf = (counts: Counts): string => opening + JSON.stringify(counts)

const decodeCounts = Schema.decodeSync(Schema.fromJsonString(Counts))

/** The counts with those that a line of output reports, if it reports any. */
export const add = (counts: Counts, line: string): Counts => {
  if (!line.startsWith(opening)) return counts
  const [sum, more] = [{ ...counts }, decodeCounts(line.slice(opening.length))]
  for (const kind of Struct.keys(sum)) sum[kind] += more[kind]
  return sum
}
