/**
 * Copies a checkpoint to another disk as its files, on any engine.
 *
 * A position counts the bytes of all files, one after the other. A chunk holds the bytes of one file from a position on: it is
 * their CRC-32, the file's name and the bytes in base64, with spaces between them. The chunks after the last byte are empty. For
 * each, the receiver reads a slice of its copy, because the sender's files may have been damaged.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { crc32 } from "node:zlib"
import { Equal } from "effect"
import { knobs } from "../../internal/knobs.ts"
import type { CheckpointFiles, ChunkReceipt, Offer } from "../../model/RowStore.ts"
import type { Engine, File, Reader, Staging } from "./Engine.ts"
import { after, savedIn } from "./Stretches.ts"

/** The room in a chunk for its checksum and its file's name. */
const headLength = 64

/** It covers the chunk's place too, so a chunk fits nowhere else. */
const checksumOf = ({ name }: Offer, position: number, file: string, bytes: Uint8Array): string =>
  `${crc32(bytes, crc32(`${name} ${position} ${file}`))}`

/** Reads all of a checkpoint, and yields between slices. Throws if it is damaged. */
function* checking(reader: Reader): Generator<void, void> {
  let [from, keys, length] = [after(""), 0, 0]
  const stretches = savedIn(reader)
  for (const stretch of stretches) {
    keys += stretch.count
    length += stretch.length
    if (keys < knobs.checkedKeys && length < knobs.checkedLength && stretch !== stretches.at(-1)) continue
    yield
    const to = after(stretch.last)
    if (reader.count({ from, to }) !== keys) throw new Error("it has other rows than it has counted")
    ;[from, keys, length] = [to, 0, 0]
  }
  // The store's own keys begin with "~".
  reader.scan({ from, to: "~~" }, Infinity, false)
}

/** A checkpoint that is arriving, or has arrived. */
interface Arrival {
  readonly offer: Offer
  readonly end: number
  readonly staging: Staging
  next: number | null
  check?: Generator<void, void>
}

/** The checkpoints that a disk sends, and the one that it receives. */
export class Copies implements CheckpointFiles {
  private readonly engine: Engine
  private sent: { readonly checkpoint: string; readonly files: ReadonlyArray<File> } | undefined
  private arrival: Arrival | undefined

  constructor(engine: Engine) {
    this.engine = engine
  }

  /** The latest checkpoint from another disk. A snapshot may be about to name it. */
  get received(): string | undefined {
    return this.arrival?.offer.name
  }

  offer(name: string): Offer {
    return { name, format: this.engine.format, bytes: this.filesOf(name).reduce((sum, { size }) => sum + size, 0) }
  }

  chunk(offer: Offer, position: number, maxLength: number): string {
    let offset = position
    for (const { name, read, size } of this.filesOf(offer.name)) {
      if (offset < size) {
        const bytes = read(offset, Math.min(size - offset, 3 * Math.floor((maxLength - headLength) / 4)))
        return `${checksumOf(offer, position, name, bytes)} ${name} ${bytes.toString("base64")}`
      }
      offset -= size
    }
    return ""
  }

  receive(offer: Offer, end: number, position: number, chunk: string): ChunkReceipt {
    try {
      const arrival = this.arrival = this.arrivalOf(offer, end)
      if (position !== arrival.next) return arrival.next
      if (position < offer.bytes) return arrival.next += this.write(arrival, position, chunk)
      arrival.check ??= checking(arrival.staging.read())
      if (arrival.check.next().done !== true) return ++arrival.next
      if (this.engine.checkpoints.includes(offer.name)) throw new Error("this disk has a checkpoint of that name")
      arrival.staging.commit()
      return arrival.next = null
    } catch (cause) {
      if (!(cause instanceof Error)) throw cause
      this.giveUp()
      return cause
    }
  }

  /** Gives up a copy that a snapshot with another checkpoint has overtaken. */
  overtake(checkpoint: string | undefined, end: number): void {
    if (this.arrival !== undefined && this.received !== checkpoint && this.arrival.end <= end) this.giveUp()
  }

  private filesOf(checkpoint: string): ReadonlyArray<File> {
    if (this.sent?.checkpoint !== checkpoint) this.sent = { checkpoint, files: this.engine.filesOf(checkpoint) }
    return this.sent.files
  }

  private arrivalOf(offer: Offer, end: number): Arrival {
    if (this.arrival !== undefined && Equal.equals(this.arrival.offer, offer)) return this.arrival
    this.giveUp()
    const { format } = this.engine
    if (offer.format !== format) throw new Error(`they are of ${offer.format}, and this node has ${format}`)
    return { offer, end, staging: this.engine.stage(offer.name), next: 0 }
  }

  /** Returns how many bytes it has taken: none of a damaged chunk. */
  private write({ offer, staging }: Arrival, position: number, chunk: string): number {
    const [checksum, file = "", encoded = ""] = chunk.split(" ", 3)
    const bytes = Buffer.from(encoded, "base64")
    if (checksum !== checksumOf(offer, position, file, bytes)) return 0
    staging.append(file, bytes)
    return bytes.length
  }

  /** A complete copy stays, as a checkpoint like any other. */
  private giveUp(): void {
    if (this.arrival?.next !== null) this.arrival?.staging.discard()
    this.arrival = undefined
  }
}
