/**
 * Snapshots on their way from the service of a node to its replica, a few parts at a time.
 *
 * @module
 */
import type { Attachment } from "../../model/RowStore.ts"
import type { Slot } from "../../model/Slot.ts"
import * as Text from "../../model/Text.ts"
import * as Checksum from "./Checksum.ts"
import { Compact } from "./messages.ts"

/** How many parts of a snapshot one sync writes: half a million characters at most. */
export const partsAtOnce = 8

const isInMemory = (part: Text.Text): boolean => typeof part !== "string" && !part.isOnDisk

/** A snapshot whose parts go to the disk as they are added. */
export class Draft {
  readonly end: Slot
  private readonly send: (message: Compact) => void
  /** An empty part keeps the place of the first one, which comes last. */
  private readonly texts: Array<Text.Text> = [""]
  private attachment: Attachment | undefined
  private ofRest = Checksum.none

  constructor(end: Slot, send: (message: Compact) => void) {
    this.end = end
    this.send = send
  }

  /** The parts so far. */
  get parts(): ReadonlyArray<Text.Text> {
    return [...this.texts]
  }

  /** Adds a part after the first. Returns whether the replica was given parts to write. */
  add(part: string): boolean {
    this.ofRest = Checksum.join(this.ofRest, Checksum.of(part))
    const upTo = this.texts.push(Text.of(part))
    if (upTo % partsAtOnce !== 0) return false
    this.send(Compact({ end: this.end, parts: this.parts, upTo }))
    return true
  }

  /** Sets the first part. */
  begin(part: string, attachment?: Attachment): void {
    this.attachment = attachment
    this.texts[0] = Text.of(part)
  }

  /** The messages that repeat parts which have not reached the disk. The replica may have crashed, or needed their place. */
  *repeats(): Generator<Compact> {
    const { end, parts } = this
    for (let upTo = partsAtOnce; upTo < parts.length; upTo += partsAtOnce) {
      if (parts.slice(upTo - partsAtOnce, upTo).some(isInMemory)) yield Compact({ end, parts, upTo })
    }
  }

  /** The message with which the snapshot takes the old one's place. */
  get whole(): Compact {
    const { end, parts } = this
    const [first = ""] = parts
    const checksum = Checksum.join(Checksum.of(Text.read(first)), this.ofRest).crc
    return Compact({ end, parts, checksum, ...this.attachment && { attachment: this.attachment } })
  }
}
