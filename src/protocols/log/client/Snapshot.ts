/**
 * Snapshots of a log, as services make them.
 *
 * @module
 */
import type { Attachment } from "../../../model/RowStore.ts"
import type { Slot } from "../../../model/Slot.ts"

/** The result of all commands in the slots below `end`. It replaces these slots. */
export interface Snapshot {
  readonly end: Slot
  /**
   * The content, in one or more parts. Only the service that wrote them reads them. A log may read each part from its disk
   * when it is used, so read the parts while the node runs.
   */
  readonly parts: ReadonlyArray<string>
  /** A checkpoint on this node's disk that belongs to it. Other nodes get its parts after those above, as ordinary ones. */
  readonly attachment?: Attachment | undefined
}

/** A snapshot that is still being written. Its parts go to the disk as they come, so its text is never in memory as a whole. */
export interface SnapshotDraft {
  /** Adds the next part, from the second on. Let the node do its other work after every few parts. */
  readonly add: (part: string) => void
  /** Returns the snapshot for `compact`. The first part comes last, so that it can describe the others. */
  readonly finish: (first: string, attachment?: Attachment) => Snapshot
}

/** The greatest length of a part of a snapshot, in UTF-16 units. One message carries one part. */
export const maxPartLength = 65_536

/** Throws a RangeError that names the fault, unless this can be a snapshot of a log that is decided up to `decidedEnd`. */
export const check = (
  { end, parts }: { readonly end: Slot; readonly parts: ReadonlyArray<{ readonly length: number }> },
  decidedEnd: Slot,
): void => {
  if (end > decidedEnd) {
    throw new RangeError(
      `the snapshot covers the slots below ${end}, but the log is decided only up to ${decidedEnd}; cover fewer slots`,
    )
  }
  if (parts.length === 0) throw new RangeError("the snapshot has no parts; give at least one, which may be empty")
  const long = parts.find(({ length }) => length > maxPartLength)
  if (long !== undefined) {
    throw new RangeError(
      `a part of the snapshot has length ${long.length}, and ${maxPartLength} is the limit; split it`,
    )
  }
}
