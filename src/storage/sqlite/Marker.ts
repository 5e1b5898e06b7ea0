/**
 * The count of acknowledged syncs, beside the journal.
 *
 * The end of a journal is dropped if it is damaged, as it must be after a crash in the middle of a sync. The journal cannot
 * tell whether that sync was acknowledged. The marker can: it is written after each sync and before the acknowledgement. So
 * the journal may be ahead of it, but never behind.
 *
 * @module
 */
import { closeSync, constants, fdatasync, fdatasyncSync, openSync, readSync, writeSync } from "node:fs"
import CRC32 from "crc-32"
import { Damage } from "./failures.ts"
import { ownerOnly } from "./files.ts"

const digits = 16
const length = digits + 1 + 8 + 1

/** The marker is forced to the disk once in this many syncs. A power failure can hide damage in no more than these. */
const syncsBetweenFsyncs = 16

/** A file of one line, written in place. The line is shorter than a sector, so no crash tears it. */
export class Marker {
  private readonly file: number
  /** The start of its checksums. */
  private readonly seed: number
  private readonly bytes = new Uint8Array(length)
  /** The count that was written last; `undefined` if there is none, or if the last write failed. */
  private count: number | undefined
  /** The last count that was forced to the disk, or is on its way there. */
  private forced = 0
  private isForcing = false
  private isClosed = false
  private failure: { readonly cause: unknown } | undefined

  private constructor(file: number, owner: string) {
    this.file = file
    this.seed = CRC32.str(`synced\n${owner}\n`)
  }

  /** Opens the marker of an owner. `create` makes the file if there is none. */
  static open(path: string, owner: string, options: { readonly create: boolean }): Marker {
    return new Marker(openSync(path, constants.O_RDWR | (options.create ? constants.O_CREAT : 0), ownerOnly), owner)
  }

  /** Reads how many syncs were acknowledged, at least. */
  read(): number {
    const bytes = new Uint8Array(length + 1)
    const read = readSync(this.file, bytes, 0, bytes.length, 0)
    const [count = "", checksum = "", rest] = new TextDecoder().decode(bytes.subarray(0, read)).split(/[ \n]/)
    if (read !== length || rest !== "" || checksum !== this.checksumOf(count)) {
      throw new Damage(`the file "synced", which counts the acknowledged syncs, is damaged`)
    }
    return Number(count)
  }

  /** Records how many syncs are acknowledged. From then on, the count survives a crash of the process. */
  write(count: number): void {
    this.put(count)
    if (this.failure === undefined && !this.isForcing && count - this.forced >= syncsBetweenFsyncs) this.force(count)
  }

  /** Throws if an `fsync` that nobody waited for has failed. */
  check(): void {
    if (this.failure !== undefined) throw this.failure.cause
  }

  /**
   * Makes the last count survive a power failure. It writes the count again, because an `fsync` that is under way may
   * fail and lose it.
   */
  sync(): void {
    if (this.count === undefined) return
    this.put(this.count)
    fdatasyncSync(this.file)
  }

  /** Closes the file. An `fsync` that is under way keeps it open until it ends. */
  close(): void {
    this.isClosed = true
    if (!this.isForcing) closeSync(this.file)
  }

  private put(count: number): void {
    this.count = undefined
    const text = String(count).padStart(digits, "0")
    const line = `${text} ${this.checksumOf(text)}\n`
    for (let at = 0; at < length; at++) this.bytes[at] = line.charCodeAt(at)
    if (writeSync(this.file, this.bytes, 0, length, 0) !== length) {
      throw new Error(`"synced" was only written in part: No space left`)
    }
    this.count = count
  }

  /**
   * Makes the count survive a power failure before long. No acknowledgement depends on that, so nobody waits for it.
   * On the node's own thread, each 16th sync would take half as long again where three processes sync at once. After
   * one `fsync` has failed, there is no other: `check` throws from then on.
   */
  private force(count: number): void {
    this.forced = count
    this.isForcing = true
    fdatasync(this.file, (cause) => {
      this.isForcing = false
      if (cause !== null) this.failure = { cause }
      if (this.isClosed) closeSync(this.file)
    })
  }

  /** For so few digits, a call of the host's zlib takes longer than JavaScript. */
  private checksumOf(count: string): string {
    return (CRC32.str(count, this.seed) >>> 0).toString(16).padStart(8, "0")
  }
}
