/**
 * A frame holds what one sync has written: a header, and a text in UTF-8.
 *
 * A segment may be a file that was used before, so other bytes can follow its last frame. They never pass for one: a checksum
 * depends on the number of its segment, and each frame names the checksum of the one before it.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { crc32 } from "node:zlib"

/** What a frame says about itself. */
export interface Header {
  /** How many syncs there were, including this one. */
  readonly syncs: number
  /** The checksum of the frame before it. */
  readonly previous: number
  /** The first segment that is still needed. */
  readonly oldest: number
}

/** An intact frame. */
export interface Frame extends Header {
  readonly checksum: number
  /** All of it, with the header. */
  readonly bytes: Buffer
}

/** Where each field begins. Numbers are little-endian. */
const at = { checksum: 0, length: 4, previous: 8, oldest: 12, syncs: 16, text: 24 } as const

/** Most frames fit in here, and need no memory of their own. */
const scratch = Buffer.alloc(2 ** 21)

const checksumOf = (bytes: Buffer, segment: number): number => crc32(bytes.subarray(at.length), segment)

/** Makes a frame for a segment. Its bytes are valid until the next call. */
export const encode = (segment: number, { oldest, previous, syncs }: Header, text: string): Frame => {
  const room = at.text + 3 * text.length <= scratch.length ? scratch : Buffer.alloc(at.text + Buffer.byteLength(text))
  const bytes = room.subarray(0, at.text + room.write(text, at.text))
  bytes.writeUInt32LE(bytes.length, at.length)
  bytes.writeUInt32LE(previous, at.previous)
  bytes.writeUInt32LE(oldest, at.oldest)
  bytes.writeDoubleLE(syncs, at.syncs)
  const checksum = checksumOf(bytes, segment)
  bytes.writeUInt32LE(checksum, at.checksum)
  return { syncs, previous, oldest, checksum, bytes }
}

/** The frame with which these bytes of a segment begin, if any. */
export const decode = (segment: number, rest: Buffer): Frame | undefined => {
  if (rest.length < at.text) return undefined
  const [length, checksum] = [rest.readUInt32LE(at.length), rest.readUInt32LE(at.checksum)]
  const bytes = rest.subarray(0, length)
  if (length < at.text || length > rest.length || checksum !== checksumOf(bytes, segment)) return undefined
  const [previous, oldest] = [bytes.readUInt32LE(at.previous), bytes.readUInt32LE(at.oldest)]
  return { syncs: bytes.readDoubleLE(at.syncs), previous, oldest, checksum, bytes }
}

export const textOf = ({ bytes }: Frame): string => bytes.toString("utf8", at.text)

/** Whether a frame was written right after another. */
export const follows = (frame: Frame, last: Pick<Frame, "checksum" | "syncs">): boolean =>
  frame.syncs === last.syncs + 1 && frame.previous === last.checksum

/** The frames of a segment, up to the first that is missing or torn. */
export const allIn = (segment: number, bytes: Buffer): ReadonlyArray<Frame> => {
  const frames: Array<Frame> = []
  for (let rest = bytes;;) {
    const [frame, last] = [decode(segment, rest), frames.at(-1)]
    if (frame === undefined || (last !== undefined && !follows(frame, last))) return frames
    frames.push(frame)
    rest = rest.subarray(frame.bytes.length)
  }
}
