/**
 * Damages or copies the disk of a node that is not running.
 *
 * @module
 */
import { chmodSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs"
import {
  copyInto,
  dataIn,
  filesOf,
  isCheckpoint,
  rowsIn,
  segmentOf,
  segmentsIn,
  sizeOf,
} from "../../storage/sqlite/files.ts"
import { decodeFrames } from "../../storage/sqlite/Segments.ts"

/** A sector of a disk. */
const pageBytes = 512

/** How many places are damaged. A single one might hit free space. */
const flips = 16

/** Returns a number from 0 (inclusive) to 1 (exclusive). */
type Chance = () => number

/** The file with the latest records, and the part of it that they take. A node of an older version has no journal. */
const latestIn = (directory: string): readonly [path: string, bytes: Uint8Array] => {
  const files = filesOf(directory)
  for (const segment of segmentsIn(files).toReversed()) {
    const bytes = readFileSync(segmentOf(files, segment))
    const used = decodeFrames(segment, bytes).reduce((sum, frame) => sum + frame.bytes.length, 0)
    if (used > 0) return [segmentOf(files, segment), bytes.subarray(0, used)]
  }
  const { database, writeAheadLog } = files
  const larger = (sizeOf(writeAheadLog) ?? 0) > (sizeOf(database) ?? 0) ? writeAheadLog : database
  return [larger, readFileSync(larger)]
}

const isPrintable = (byte: number | undefined): boolean => byte !== undefined && byte >= 0x20 && byte < 0x7f

/** Places in the middle of text. Records are stored as text. */
const places = (bytes: Uint8Array): ReadonlyArray<number> => {
  const found: Array<number> = []
  for (let at = 8; at < bytes.length; at++) {
    if ([-8, -4, 0, 4, 8].every((offset) => isPrintable(bytes[at + offset]))) found.push(at)
  }
  return found
}

const damages = {
  /** Flips a bit in several records. */
  corrupt: (bytes: Uint8Array, chance: Chance) => {
    const where = places(bytes)
    for (let flip = 0; flip < flips; flip++) {
      const at = where[Math.floor(chance() * where.length)]
      if (at !== undefined) bytes[at] = (bytes[at] ?? 0) ^ 1
    }
    return bytes
  },
  /** Overwrites several pages with others. */
  misdirected: (bytes: Uint8Array, chance: Chance) => {
    const pages = Math.floor(bytes.length / pageBytes)
    const pick = () => 1 + Math.floor(chance() * (pages - 1))
    for (let write = 0; write < flips; write++) {
      const [from, to] = [pick(), pick()]
      bytes.copyWithin(to * pageBytes, from * pageBytes, (from + 1) * pageBytes)
    }
    return bytes
  },
  /** Removes the second half, in the middle of a page. */
  cut: (bytes: Uint8Array) => bytes.subarray(0, Math.floor(bytes.length / 2) + 1),
} satisfies { readonly [how: string]: (bytes: Uint8Array, chance: Chance) => Uint8Array }

export type Damage = keyof typeof damages

/** Damages the records in a node's directory, even if the files are read-only. */
export const damage = (directory: string, how: Damage, chance: Chance): void => {
  const [file, bytes] = latestIn(directory)
  const { mode } = statSync(file)
  chmodSync(file, 0o600)
  writeFileSync(file, damages[how](bytes, chance))
  if (mode !== null) chmodSync(file, mode & 0o777)
}

/** Makes the directory and its files writable or read-only. Does nothing if the directory is gone. */
export const setWritable = (directory: string, isWritable: boolean): void => {
  if (sizeOf(directory) === undefined) return
  if (isWritable) chmodSync(directory, 0o700)
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    if (entry.isFile()) chmodSync(`${directory}/${entry.name}`, isWritable ? 0o600 : 0o400)
  }
  if (!isWritable) chmodSync(directory, 0o500)
}

/** Whether the directory holds the disk of a node that has run. */
export const isThere = (directory: string): boolean => sizeOf(filesOf(directory).database) !== undefined

/** The settings that start a node on this disk. `withoutDisk` says how it starts if there is none. */
export const envOf = (directory: string, withoutDisk: "new" | "replaced"): { readonly [variable: string]: string } => ({
  SYNOD_DIRECTORY: directory,
  SYNOD_DISK: isThere(directory) ? "existing" : withoutDisk,
})

/** Removes the disk. With `keptAs`, moves its files to that path instead. */
export const lose = (directory: string, keptAs?: string): void => {
  // Nobody can empty a read-only directory.
  setWritable(directory, true)
  if (keptAs !== undefined) renameSync(directory, keptAs)
  else rmSync(directory, { recursive: true })
}

/** Replaces what `to` holds with the disk that a crash would leave in `from`. */
export const copy = (from: string, to: string): void => {
  rmSync(to, { recursive: true, force: true })
  mkdirSync(to, { mode: 0o700 })
  const files = filesOf(from)
  copyInto(to, files, [...dataIn(files), ...rowsIn(files, isCheckpoint)])
}
