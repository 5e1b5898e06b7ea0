/**
 * The state that a reader of a simulated log computes, and its snapshots.
 *
 * @module
 */
import crc32 from "crc-32"
import type { Slot } from "../../../model/Slot.ts"
import type { ReplicatedLogService } from "../../../protocols/ReplicatedLog.ts"
import type { LogHistory } from "../../checking/mod.ts"

/** The number of commands, and a digest of them. */
export interface Applied {
  readonly count: number
  readonly digest: number
}

/** How readers make snapshots. */
export interface Snapshots {
  /** The number of slots between two snapshots of a node. */
  readonly compactEvery: number
  /** The length of one part of a snapshot, in characters. */
  readonly partLength: number
}

/** The state before the first command. */
export const nothing: Applied = { count: 0, digest: 0 }

/** The state after one more command. */
export const after = ({ count, digest }: Applied, { command, index, slot }: LogHistory.Placed): Applied => ({
  count: count + 1,
  digest: crc32.str(`${slot}.${index} ${command}`, digest),
})

/** The length of a snapshot grows with the log, up to about this many characters. */
const maxLength = 3900

/** The parts of a snapshot. */
export const toParts = ({ count, digest }: Applied, { partLength }: Snapshots): ReadonlyArray<string> => {
  // No two snapshots have a part in common, so a mixture of them has a wrong checksum.
  const filling = "".padEnd(Math.min(20 * count, maxLength), `${digest} `)
  const image = JSON.stringify({ count, digest, filling })
  const length = Math.ceil(image.length / partLength)
  return Array.from({ length }, (_, part) => image.slice(part * partLength, (part + 1) * partLength))
}

/** The state in a snapshot. */
export const fromParts = (parts: ReadonlyArray<string>): Applied => JSON.parse(parts.join(""))

/** About how long a slot is, for a log that asks for snapshots by length. */
const slotLength = 1200

/** Whether to make a snapshot of the slots below `end`. Where nodes may lie, all must choose the same slots. */
export const isDue = (
  { byzantine }: ReplicatedLogService,
  { compactEvery }: Snapshots,
  last: number,
  end: Slot,
): boolean =>
  byzantine === undefined ? end - last >= compactEvery : byzantine.isSnapshotDue(end, compactEvery * slotLength)
