/**
 * Keeps the parts of a large backup out of memory, in a temporary file. That has no name, so it ends with the process.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { openSync, readSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { LongText, type Text } from "../../model/Text.ts"
import { ownerOnly, writeWhole } from "../../storage/sqlite/files.ts"

const create = (): number => {
  const path = join(tmpdir(), `synod-${crypto.randomUUID()}`)
  const file = openSync(path, "wx+", ownerOnly)
  rmSync(path)
  return file
}

/** The parts of one backup. */
export class Spool {
  readonly texts: Array<Text> = []
  private room: number
  private file: number | undefined
  private end = 0

  /** The first parts stay in memory, up to this length. */
  constructor(room: number = 2 ** 24) {
    this.room = room
  }

  /** Throws the system's error if there is no room. */
  add(part: string): void {
    this.texts.push((this.room -= part.length) >= 0 ? part : this.at(this.end, this.append(part)))
  }

  /** A part may end in half a surrogate pair, which only JSON keeps. */
  private append(part: string): { readonly file: number; readonly length: number } {
    const bytes = Buffer.from(JSON.stringify(part))
    writeWhole(this.file ??= create(), bytes, this.end)
    this.end += bytes.length
    return { file: this.file, length: bytes.length }
  }

  private at(offset: number, { file, length }: ReturnType<Spool["append"]>): Text {
    return new LongText(() => {
      const bytes = Buffer.allocUnsafe(length)
      return JSON.parse(bytes.toString("utf8", 0, readSync(file, bytes, 0, length, offset)))
    })
  }
}
