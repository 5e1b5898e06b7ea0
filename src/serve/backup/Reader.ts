/**
 * Reads the file of a backup as it arrives, and checks every byte.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import { openSync, readSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect, Option, Schema, Stream } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import * as Text from "../../model/Text.ts"
import type { Decided } from "../../protocols/log/Engine.ts"
import { ownerOnly, writeWhole } from "../../storage/sqlite/files.ts"
import { Commands, Header, magic, trailerOf, version } from "./format.ts"

const createSpoolFile = (): number => {
  const path = join(tmpdir(), `synod-${crypto.randomUUID()}`)
  const file = openSync(path, "wx+", ownerOnly)
  rmSync(path)
  return file
}

/**
 * Keeps the parts of a large backup out of memory, in a temporary file. That has no name, so it ends with the process.
 */
export class Spool {
  readonly texts: Array<Text.Text> = []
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
    writeWhole(this.file ??= createSpoolFile(), bytes, this.end)
    this.end += bytes.length
    return { file: this.file, length: bytes.length }
  }

  private at(offset: number, { file, length }: ReturnType<Spool["append"]>): Text.Text {
    return new Text.LongText(() => {
      const bytes = Buffer.allocUnsafe(length)
      return JSON.parse(bytes.toString("utf8", 0, readSync(file, bytes, 0, length, offset)))
    })
  }
}

/** A file is cut, damaged, of a newer format, or no backup at all. */
export class InvalidBackup extends Schema.TaggedError<InvalidBackup>()("InvalidBackup", {
  problem: Schema.String,
  cure: Schema.String,
}) {
  override get message(): string {
    return `${this.problem}; ${this.cure}`
  }
}

const invalid = (problem: string, cure = "copy it again, or use another backup") => new InvalidBackup({ problem, cure })

const convertedToText = () =>
  invalid("it was converted as text, which changes its bytes", "copy the original again, in binary mode")

/** Explains a file that does not start like a backup, by its first bytes in Latin-1. */
const foreign = (start: string): InvalidBackup => {
  if (["\xEF\xBB\xBF", "\xFF\xFE", "\xFE\xFF"].some((mark) => start.startsWith(mark))) return convertedToText()
  // gzip, zstd, xz, bzip2 and zip.
  if (["\x1F\x8B", "\x28\xB5\x2F\xFD", "\xFD7zXZ", "BZh", "PK"].some((mark) => start.startsWith(mark))) {
    return invalid("it is compressed", "unpack it first")
  }
  if (start.startsWith("SQLite format")) return invalid("it is a database", "give the whole copy of a node's directory")
  return invalid(
    "it is not a backup, or its first bytes are damaged",
    "give a file that synod backup wrote, or the copy of a node's directory",
  )
}

/** Whether a file that starts with these bytes can be a backup. */
export const startsLikeBackup = (start: Uint8Array): boolean =>
  magic.startsWith(Buffer.from(start.subarray(0, magic.length)).toString("latin1"))

const lineOf = <A>(schema: Schema.Codec<A, unknown>) => Schema.decodeUnknownOption(Schema.fromJsonString(schema))
const lines = {
  version: lineOf(Schema.Struct({ version: Schema.Natural })),
  header: lineOf(Header),
  part: lineOf(Schema.String),
  slot: lineOf(Commands),
}

/** Receives the contents of a backup. They count only once the reader has reached the end. */
export interface Sink {
  readonly part: (part: string) => void
  readonly slot: (commands: ReadonlyArray<Schema.Json>) => void
}

/** A complete and intact backup. */
export interface Summary {
  readonly header: Header
  readonly bytes: number
  /** The checksum in its last line. */
  readonly sha256: string
}

const newline = 0x0A

/** Reads one backup. It keeps no more than a line. */
export class Reader {
  /** `undefined` before the first line is complete. */
  header: Header | undefined
  /** How much has been read. */
  bytes = 0
  parts = 0
  slots = 0
  private sha256: string | undefined
  private start: Buffer = Buffer.alloc(0)
  private unfinished: Array<Uint8Array> = []
  private readonly hash = createHash("sha256")
  private readonly sink: Sink | undefined

  /** Without a sink, it only checks the backup. */
  constructor(sink?: Sink) {
    this.sink = sink
  }

  /** Reads the next bytes. */
  push(chunk: Uint8Array): Effect.Effect<void, InvalidBackup> {
    return Effect.suspend(() => this.takeChunk(chunk) ?? Effect.void)
  }

  /** Checks that the backup is complete. */
  get end(): Effect.Effect<Summary, InvalidBackup> {
    return Effect.suspend(() => {
      const { bytes, header, sha256, start, unfinished } = this
      if (bytes === 0) return invalid("it is empty")
      if (!startsLikeBackup(start)) return foreign(start.toString("latin1"))
      if (header === undefined || sha256 === undefined) {
        return invalid(`it is cut short: it ends after ${bytes} bytes, before its checksum`)
      }
      return unfinished.length > 0 ? this.surplus : Effect.succeed({ header, bytes, sha256 })
    })
  }

  private get surplus(): InvalidBackup {
    return invalid("it is damaged: something follows its checksum")
  }

  private takeChunk(chunk: Uint8Array): InvalidBackup | undefined {
    this.bytes += chunk.length
    if (this.start.length < magic.length) this.start = Buffer.concat([this.start, chunk.subarray(0, magic.length)])
    if (!startsLikeBackup(this.start)) {
      return this.start.length < magic.length ? undefined : foreign(this.start.toString("latin1"))
    }
    let from = 0
    for (let at = chunk.indexOf(newline); at >= 0; at = chunk.indexOf(newline, from)) {
      const fault = this.takeLine(Buffer.concat([...this.unfinished, chunk.subarray(from, at + 1)]))
      if (fault !== undefined) return fault
      this.unfinished = []
      from = at + 1
    }
    if (from < chunk.length) this.unfinished.push(chunk.subarray(from))
  }

  private takeLine(bytes: Buffer): InvalidBackup | undefined {
    if (this.sha256 !== undefined) return this.surplus
    const { header } = this
    const line = bytes.toString()
    if (header !== undefined && this.parts === header.snapshotParts && this.slots === header.end - header.snapshotEnd) {
      this.sha256 = this.hash.digest("hex")
      return line === trailerOf(this.sha256) ? undefined : invalid("it is damaged: its checksum does not match")
    }
    this.hash.update(bytes)
    if (header === undefined) return this.takeHeader(line)
    const number = 2 + this.parts + this.slots
    const isTaken = this.parts < header.snapshotParts ? this.takePart(line) : this.takeSlot(line)
    return isTaken ? undefined : invalid(`it is damaged at line ${number}`)
  }

  private takeHeader(line: string): InvalidBackup | undefined {
    if (line.endsWith("\r\n")) return convertedToText()
    const written = Option.getOrUndefined(lines.version(line))?.version
    if (written !== undefined && written > version) {
      return invalid(
        `it has format ${written}, and this version reads format ${version}`,
        "use a newer version of synod. If none has written it, it is damaged: use another backup",
      )
    }
    this.header = Option.getOrUndefined(lines.header(line))
    return this.header === undefined ? invalid("it is damaged at line 1") : undefined
  }

  private takePart(line: string): boolean {
    const part = lines.part(line)
    if (Option.isNone(part)) return false
    this.parts++
    this.sink?.part(part.value)
    return true
  }

  private takeSlot(line: string): boolean {
    const commands = lines.slot(line)
    if (Option.isNone(commands)) return false
    this.slots++
    this.sink?.slot(commands.value)
    return true
  }
}

/** Reads a whole backup, and keeps nothing of it. */
export const check = Effect.fnUntraced(function* <E, R>(bytes: Stream.Stream<Uint8Array, E, R>) {
  const reader = new Reader()
  yield* Stream.runForEach(bytes, (chunk) => reader.push(chunk))
  return yield* reader.end
})

const noRoom = (cause: unknown): Effect.Effect<never, InvalidBackup> =>
  cause instanceof Error && "code" in cause
    ? invalid(
      `it needs a temporary file of its own size (${messageOf(cause)})`,
      "set TMPDIR to a directory with that much room",
    )
    : Effect.die(cause)

/** Reads a whole backup. The parts of its snapshot come both as strings that are read when they are used, and as texts. */
export const read = Effect.fnUntraced(function* <E, R>(bytes: Stream.Stream<Uint8Array, E, R>) {
  const spool = new Spool()
  const slots: Array<ReadonlyArray<Schema.Json>> = []
  const reader = new Reader({ part: (part) => spool.add(part), slot: (commands) => slots.push(commands) })
  yield* Stream.runForEach(bytes, (chunk) => Effect.catchDefect(reader.push(chunk), noRoom))
  const { header, ...file } = yield* reader.end
  const decided: Decided = { snapshot: { end: header.snapshotEnd, parts: Text.lazily(spool.texts) }, slots }
  return { ...file, header, decided, texts: spool.texts }
})
