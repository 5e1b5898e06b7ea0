/**
 * Checks the files by which RocksDB finds a checkpoint's data, before RocksDB reads them. One wrong bit in the type of a
 * record sends its own reader into an endless loop, on the node's thread. The files with the data have checksums that it checks.
 *
 * @module
 */
import type { Buffer } from "node:buffer"
import { readdirSync, readFileSync } from "node:fs"
import { basename } from "node:path"
import CRC32C from "crc-32/crc32c.js"
import { Damage } from "../sqlite/failures.ts"

/** A manifest is a sequence of blocks, and no record crosses the end of one (RocksDB's wiki, "Write Ahead Log File Format"). */
const blockBytes = 2 ** 15

/** Where each field of a record begins. The checksum covers the type and the data. */
const at = { checksum: 0, length: 4, type: 6, data: 7 } as const

/** RocksDB stores each checksum rotated, and with a constant added. */
const checksumOf = (bytes: Buffer): number => {
  const crc = CRC32C.buf(bytes)
  return (crc >>> 15 | crc << 17) + 0xa282ead8 >>> 0
}

/** The offset of the first record that is damaged or cut, if any. */
const damageIn = (manifest: Buffer): number | undefined => {
  for (let block = 0; block < manifest.length; block += blockBytes) {
    // A rest that is too short for a record is padding.
    for (let offset = block; offset < Math.min(manifest.length, block + blockBytes - at.type);) {
      const rest = manifest.subarray(offset, block + blockBytes)
      const length = rest.length < at.data ? Infinity : at.data + rest.readUInt16LE(at.length)
      if (length > rest.length) return offset
      if (rest.readUInt32LE(at.checksum) !== checksumOf(rest.subarray(at.type, length))) return offset
      offset += length
    }
  }
  return undefined
}

/** Throws `Damage` that names the file, or the system's error. */
export const checkFiles = (checkpoint: string): void => {
  const damage = (file: string, fault: string) => new Damage(`the file "rows/${basename(checkpoint)}/${file}" ${fault}`)
  const names = readdirSync(checkpoint)
  const current = readFileSync(`${checkpoint}/CURRENT`, "latin1")
  const manifest = names.find((name) => name.startsWith("MANIFEST-") && current === `${name}\n`)
  if (manifest === undefined) throw damage("CURRENT", "is damaged, or the MANIFEST that it names is missing")
  if (!names.some((name) => name.startsWith("OPTIONS-"))) throw damage("OPTIONS-…", "is missing")
  const offset = damageIn(readFileSync(`${checkpoint}/${manifest}`))
  if (offset !== undefined) throw damage(manifest, `is damaged at byte ${offset}`)
}
