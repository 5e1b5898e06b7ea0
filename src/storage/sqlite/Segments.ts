/**
 * The files of a journal: a sequence of frames, cut into numbered segments.
 *
 * A sync takes half as long if it only overwrites blocks, since the file system then has nothing to record. So segments that are no
 * longer needed are used again, and a new one grows ahead of its frames.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import * as fs from "node:fs"
import { basename } from "node:path"
import { crc32 } from "node:zlib"
import { decodeUtf8 } from "../../internal/utf8.ts"
import { maxSpareSegments, segmentBytes } from "../limits.ts"
import { Damage } from "./failures.ts"
import { type Files, ownerOnly, remove, segmentOf, segmentsIn, withFile, writeWhole } from "./files.ts"

// ---------------------------------------------------------------------------------------------------------------------
// A frame holds what one sync has written: a header, and a text in UTF-8.
//
// A segment may be a file that was used before, so other bytes can follow its last frame. They never pass for one: a checksum
// depends on the number of its segment, and each frame names the checksum of the one before it.

/** The fields of a header, besides the length and the checksum. */
interface Header {
  /** How many syncs there were, including this one. */
  readonly syncs: number
  /** The checksum of the frame before it. */
  readonly previous: number
  /** The first segment that is still needed. */
  readonly oldest: number
}

/** An intact frame. */
interface Frame extends Header {
  readonly checksum: number
  /** The whole frame, including its header. */
  readonly bytes: Uint8Array
}

/** Where each field begins. Numbers are little-endian. */
const at = { checksum: 0, length: 4, previous: 8, oldest: 12, syncs: 16, text: 24 } as const

/** Memory for a frame. The views are made once: with cold caches, the methods of a Buffer take longer than the frame's text. */
class Room {
  readonly buffer: ArrayBuffer
  readonly header: DataView
  readonly text: Uint8Array

  constructor(textBytes: number) {
    this.buffer = new ArrayBuffer(at.text + textBytes)
    this.header = new DataView(this.buffer, 0, at.text)
    this.text = new Uint8Array(this.buffer, at.text)
  }
}

/** Most frames fit in here, and need no memory of their own. */
const scratch = new Room(2 ** 21)

const encoder = new TextEncoder()

const checksumOf = ({ buffer, byteOffset, length }: Uint8Array, segment: number): number =>
  crc32(new Uint8Array(buffer, byteOffset + at.length, length - at.length), segment)

/** Makes a frame for a segment. Its bytes are valid until the next call. */
export const encodeFrame = (segment: number, { oldest, previous, syncs }: Header, text: string): Frame => {
  const room = 3 * text.length <= scratch.text.length ? scratch : new Room(Buffer.byteLength(text))
  const { buffer, header } = room
  const bytes = new Uint8Array(buffer, 0, at.text + encoder.encodeInto(text, room.text).written)
  header.setUint32(at.length, bytes.length, true)
  header.setUint32(at.previous, previous, true)
  header.setUint32(at.oldest, oldest, true)
  header.setFloat64(at.syncs, syncs, true)
  const checksum = checksumOf(bytes, segment)
  header.setUint32(at.checksum, checksum, true)
  return { syncs, previous, oldest, checksum, bytes }
}

/** The frame with which these bytes of a segment begin, if any. */
const decodeFrame = (segment: number, rest: Buffer): Frame | undefined => {
  if (rest.length < at.text) return undefined
  const length = rest.readUInt32LE(at.length)
  const checksum = rest.readUInt32LE(at.checksum)
  const bytes = rest.subarray(0, length)
  if (length < at.text || length > rest.length || checksum !== checksumOf(bytes, segment)) return undefined
  const previous = bytes.readUInt32LE(at.previous)
  const oldest = bytes.readUInt32LE(at.oldest)
  return { syncs: bytes.readDoubleLE(at.syncs), previous, oldest, checksum, bytes }
}

export const textOf = ({ bytes }: Frame): string => decodeUtf8(bytes.subarray(at.text))

/** Whether a frame was written right after another. */
const follows = (frame: Frame, last: Pick<Frame, "checksum" | "syncs">): boolean =>
  frame.syncs === last.syncs + 1 && frame.previous === last.checksum

/** The frames of a segment, up to the first that is missing or torn. */
export const decodeFrames = (segment: number, bytes: Buffer): ReadonlyArray<Frame> => {
  const frames: Array<Frame> = []
  for (let rest = bytes;;) {
    const frame = decodeFrame(segment, rest)
    const last = frames.at(-1)
    if (frame === undefined || (last !== undefined && !follows(frame, last))) return frames
    frames.push(frame)
    rest = rest.subarray(frame.bytes.length)
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The segments.

/** How far a file is padded ahead of its frames. A frame of more than an eighth of this gets no padding: it would not pay. */
const paddingBytes = 2 ** 18

/** Linux caches a file in pieces as large as the writes that made it, and each sync goes through a whole piece. */
const page = new Uint8Array(4096)

/** Where a frame is, in bytes. */
export interface Extent {
  readonly segment: number
  readonly offset: number
  readonly length: number
}

/** An open segment. */
interface Open {
  readonly segment: number
  readonly file: number
  size: number
}

/** The segments in a directory. Nothing is written before `resume` or `append`. */
export class Segments {
  /** The first segment that is needed. */
  oldest = 1
  private last: Pick<Frame, "checksum" | "syncs">
  private tail: Extent = { segment: 1, offset: 0, length: 0 }
  private writer: Open | undefined
  private reader: Open | undefined
  private readonly spares: Array<number> = []
  /** For segments that are no longer needed, how many objects may still read from them. */
  private readonly readers = new Map<number, number>()
  private readonly collected = new FinalizationRegistry<number>((segment) => this.release(segment))
  private readonly files: Files

  /** A new journal goes on from this count of syncs. */
  constructor(files: Files, syncs: number) {
    this.files = files
    this.last = { syncs, checksum: 0 }
  }

  get syncs(): number {
    return this.last.syncs
  }

  /** The segment of the last frame. */
  get newest(): number {
    return this.tail.segment
  }

  /** Reads and checks all frames that are needed. A torn frame at the end does not count. */
  replay(visit: (text: string, extent: Extent) => void): void {
    const present = segmentsIn(this.files)
    const newest = present.findLast((segment) => this.framesIn(segment).length > 0)
    const end = newest === undefined ? undefined : this.framesIn(newest).at(-1)
    if (newest === undefined || end === undefined) throw new Damage("its journal is missing or damaged")
    for (let segment = this.oldest = end.oldest; segment <= newest; segment++) {
      if (!present.includes(segment)) throw this.damage(segment, "is missing")
      this.replaySegment(segment, visit)
    }
  }

  /**
   * Prepares a replayed journal for more frames. It writes the last one again: that may have come from the system's cache, without
   * ever reaching the disk.
   */
  resume(): void {
    for (const segment of segmentsIn(this.files)) {
      if (segment < this.oldest || segment > this.newest) remove(segmentOf(this.files, segment))
    }
    this.write(this.tail, this.frameAt(this.tail).bytes)
  }

  /** Makes a text durable, and gives up the segments before `oldest`. */
  append(text: string, oldest: number): Extent {
    const { last, tail } = this
    const isFull = tail.offset + tail.length >= segmentBytes
    const segment = isFull ? tail.segment + 1 : tail.segment
    const { bytes, checksum, syncs } = encodeFrame(segment, {
      syncs: last.syncs + 1,
      previous: last.checksum,
      oldest,
    }, text)
    const extent = { segment, offset: isFull ? 0 : tail.offset + tail.length, length: bytes.length }
    this.write(extent, bytes)
    this.last = { checksum, syncs }
    for (; this.oldest < oldest; this.oldest++) if (!this.readers.has(this.oldest)) this.spares.push(this.oldest)
    // Deleting a file takes milliseconds, so hundreds must not go at once.
    for (const surplus of this.spares.splice(maxSpareSegments, 1)) remove(segmentOf(this.files, surplus))
    return this.tail = extent
  }

  /** Keeps a segment readable after it is given up, until these objects are garbage. */
  keepFor(segment: number, readers: ReadonlyArray<object>): void {
    if (readers.length > 0) this.readers.set(segment, readers.length)
    for (const reader of readers) this.collected.register(reader, segment)
  }

  /** Reads and checks a frame. */
  textAt(extent: Extent): string {
    return textOf(this.frameAt(extent))
  }

  close(): void {
    for (const open of [this.writer, this.reader]) if (open !== undefined) fs.closeSync(open.file)
    this.writer = this.reader = undefined
    for (const segment of [...this.spares.splice(0), ...this.readers.keys()]) {
      if (segment < this.oldest) remove(segmentOf(this.files, segment))
    }
    this.readers.clear()
  }

  private replaySegment(segment: number, visit: (text: string, extent: Extent) => void): void {
    const frames = this.framesIn(segment)
    if (frames[0] === undefined) throw this.damage(segment, "is damaged at its start")
    if (segment > this.oldest && !follows(frames[0], this.last)) {
      throw this.damage(segment - 1, `is damaged after sync ${this.syncs}, or is from an older copy`)
    }
    let offset = 0
    for (const frame of frames) {
      this.last = { checksum: frame.checksum, syncs: frame.syncs }
      visit(textOf(frame), this.tail = { segment, offset, length: frame.bytes.length })
      offset += frame.bytes.length
    }
  }

  private framesIn(segment: number): ReadonlyArray<Frame> {
    return decodeFrames(segment, fs.readFileSync(segmentOf(this.files, segment)))
  }

  private frameAt({ length, offset, segment }: Extent): Frame {
    if (this.reader?.segment !== segment) this.reader = this.open(segment, fs.constants.O_RDONLY, this.reader)
    const bytes = Buffer.allocUnsafe(length)
    const frame = decodeFrame(segment, bytes.subarray(0, fs.readSync(this.reader.file, bytes, 0, length, offset)))
    if (frame === undefined) throw this.damage(segment, `is damaged at byte ${offset}`)
    return frame
  }

  private write({ length, offset, segment }: Extent, bytes: Uint8Array): void {
    const writer = this.writer?.segment === segment ? this.writer : this.begin(segment)
    const end = offset + length
    writeWhole(writer.file, bytes, offset)
    if (end > writer.size && 8 * length <= paddingBytes) {
      for (writer.size = end; writer.size < end + paddingBytes; writer.size += page.length) {
        writeWhole(writer.file, page, writer.size)
      }
    }
    fs.fdatasyncSync(writer.file)
  }

  private begin(segment: number): Open {
    const spare = this.spares.pop()
    if (spare !== undefined) fs.renameSync(segmentOf(this.files, spare), segmentOf(this.files, segment))
    this.writer = this.open(segment, fs.constants.O_RDWR | fs.constants.O_CREAT, this.writer)
    withFile(this.files.directory, "r", fs.fsyncSync)
    return this.writer
  }

  private open(segment: number, flags: number, replaced: Open | undefined): Open {
    const file = fs.openSync(segmentOf(this.files, segment), flags, ownerOnly)
    if (replaced !== undefined) fs.closeSync(replaced.file)
    return { segment, file, size: fs.fstatSync(file).size }
  }

  private release(segment: number): void {
    const count = this.readers.get(segment)
    if (count !== undefined && count > 1) this.readers.set(segment, count - 1)
    else if (this.readers.delete(segment) && segment < this.oldest) this.spares.push(segment)
  }

  private damage(segment: number, fault: string): Damage {
    return new Damage(`the file "${basename(segmentOf(this.files, segment))}" ${fault}`)
  }
}
