/**
 * How a replica names snapshots, and keeps their parts: those of the latest one, and those of the next as they arrive.
 *
 * @module
 */
import { Schema } from "effect"
import { crc32OfBytes } from "../../internal/hashes.ts"
import { Ballot } from "../../model/Ballot.ts"
import * as Log from "../../model/Log.ts"
import { Attachment, Offer } from "../../model/RowStore.ts"
import { Slot } from "../../model/Slot.ts"
import * as Text from "../../model/Text.ts"

/**
 * Names a snapshot. Replicas that apply the same slots make equal images, so one replica can continue a transfer that
 * another began. If the images differ after all, the checksum shows it.
 */
export const Image = Schema.Struct({
  /** The snapshot covers all slots below this one. */
  end: Slot,
  /** The number of parts. At least 1; 0 means that there is no snapshot. */
  length: Schema.Natural,
  /** The CRC-32 of all parts, one after the other. */
  checksum: Schema.Int,
  /** In an ordered log: the round of the last entry that the snapshot covers. */
  round: Schema.optionalKey(Schema.Natural),
  /** On a node that has made the snapshot, or got its files: a checkpoint with further parts, which `length` leaves out. */
  attachment: Schema.optionalKey(Attachment),
  /** On other nodes: the checksum covers only so many parts. Those of a checkpoint have their own. */
  checked: Schema.optionalKey(Schema.Natural),
})
export type Image = typeof Image.Type

/** No snapshot yet. */
export const none: Image = { end: Slot.make(0), length: 0, checksum: 0 }

const encoder = new TextEncoder()

/** The checksum with one more part; `checksum` is that of all parts before it. */
export const extend = (checksum: number, part: string): number => crc32OfBytes(encoder.encode(part), checksum)

/** The image of a snapshot with these parts. */
export const of = (end: Slot, parts: ReadonlyArray<string>): Image => ({
  end,
  length: parts.length,
  checksum: parts.reduce(extend, none.checksum),
})

/** A snapshot as other nodes get it. */
export const sent = (image: Image): Image => {
  const { attachment, ...own } = image
  return attachment === undefined ? image : { ...own, length: own.length + attachment.parts, checked: own.length }
}

/** Whether both name the same snapshot. */
export const equals = (a: Image, b: Image): boolean =>
  a.end === b.end && a.length === b.length && a.checksum === b.checksum

/** A snapshot that is still arriving. */
export const Incoming = Schema.Struct({
  image: Image,
  /** The leadership that sent the last of these parts. */
  ballot: Ballot,
  /** The checksum of the parts that have arrived. */
  checksum: Schema.Int,
  /** How many parts have arrived. Earlier releases did not store it: there, all parts behind the latest snapshot count. */
  arrived: Schema.optionalKey(Schema.Natural),
  /**
   * Set if the checkpoint arrives as files, in place of the remaining parts. `next` is the position of the next chunk, or `null`
   * once it is on the disk. Without this field, as in earlier releases, the transfer goes on with those parts.
   */
  files: Schema.optionalKey(Schema.Struct({ offer: Offer, next: Schema.NullOr(Schema.Natural) })),
})
export type Incoming = typeof Incoming.Type

/** The snapshots of a replica. */
export interface Snapshots {
  /** The latest snapshot. */
  readonly snapshot: Image
  /** A later snapshot that is still arriving. */
  readonly incoming: Incoming | null
  /** The parts of the latest snapshot, followed by those of the incoming one. To install that, a replica drops the old parts. */
  readonly parts: Log.Log<Text.Text>
}

/** The index after the last part of the latest snapshot. */
export const endOf = ({ parts, snapshot }: Snapshots): number => Log.firstIndex(parts) + snapshot.length

/** The parts [from, to) of the latest snapshot, counted from 0. Each is read from the disk when it is used. */
export const partsOf = (
  snapshots: Snapshots,
  from = 0,
  to: number = snapshots.snapshot.length,
): ReadonlyArray<string> => {
  const first = Log.firstIndex(snapshots.parts)
  return Text.lazily(Log.slice(snapshots.parts, first + from, Math.min(first + to, endOf(snapshots))))
}

/** How many parts of the incoming snapshot have arrived. */
export const arrived = (snapshots: Snapshots): number =>
  snapshots.incoming?.arrived ?? Log.endIndex(snapshots.parts) - endOf(snapshots)

/**
 * The parts, with these as those of the next snapshot from `from` on. Leftovers of an abandoned snapshot are overwritten as
 * their turn comes, because dropping them all would take long. The runtime writes only the parts that differ.
 */
export const stage = (snapshots: Snapshots, from: number, parts: ReadonlyArray<Text.Text>): Snapshots["parts"] =>
  parts.reduce((staged: Snapshots["parts"], part, offset) => {
    const index = endOf(snapshots) + from + offset
    return index < Log.endIndex(staged) ? Log.set(staged, index, part) : Log.append(staged, part)
  }, snapshots.parts)

/** Only the parts of the next snapshot, which has `length` of them. */
export const ofNext = (snapshots: Snapshots, length: number): Snapshots["parts"] =>
  Log.dropBefore(Log.truncateFrom(snapshots.parts, endOf(snapshots) + length), endOf(snapshots))

/** @deprecated Use `Snapshots`. */
export type Album = Snapshots
