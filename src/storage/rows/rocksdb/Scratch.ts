/**
 * Texts that leave the heap for a while. They are in files without a name, and a file goes once all its texts are garbage.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { closeSync, mkdirSync, openSync, readSync, unlinkSync } from "node:fs"
import { crc32 } from "node:zlib"
import type { Source } from "../../../model/Text.ts"
import { ownerOnly, writeWhole } from "../../sqlite/files.ts"

/** A file takes no more texts beyond this size. */
const fullBytes = 2 ** 24

interface File {
  readonly descriptor: number
  size: number
}

/** The scratch files in a directory. */
export class Scratch {
  private readonly directory: string
  private readonly descriptors = new Set<number>()
  private readonly collected = new FinalizationRegistry<number>((descriptor) => this.release(descriptor))
  private last: File | undefined

  constructor(directory: string) {
    this.directory = directory
  }

  /** Stores a well-formed text. */
  add(text: string): Source {
    const file = this.last = this.last !== undefined && this.last.size < fullBytes ? this.last : this.create()
    const [bytes, offset] = [Buffer.from(text), file.size]
    writeWhole(file.descriptor, bytes, offset)
    file.size += bytes.length
    return this.read.bind(this, file, offset, bytes.length, crc32(bytes))
  }

  close(): void {
    for (const descriptor of this.descriptors) this.release(descriptor)
  }

  private create(): File {
    mkdirSync(this.directory, { recursive: true, mode: 0o700 })
    const path = `${this.directory}/open.scratch`
    const file = { descriptor: openSync(path, "w+", ownerOnly), size: 0 }
    this.descriptors.add(file.descriptor)
    this.collected.register(file, file.descriptor)
    unlinkSync(path)
    return file
  }

  private read({ descriptor }: File, offset: number, length: number, checksum: number): string {
    if (!this.descriptors.has(descriptor)) throw new Error("it is closed")
    const bytes = Buffer.allocUnsafe(length)
    if (readSync(descriptor, bytes, 0, length, offset) === length && crc32(bytes) === checksum) return bytes.toString()
    throw new Error("a temporary file was misread: check the disk, and start the node again")
  }

  private release(descriptor: number): void {
    if (this.descriptors.delete(descriptor)) closeSync(descriptor)
  }
}
