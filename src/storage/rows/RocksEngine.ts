/**
 * Databases of RocksDB in a directory. Each checkpoint is a directory in there, and so is each open database. They
 * share their large files by hard links. README.md says why it is RocksDB.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import * as fs from "node:fs"
import { rm } from "node:fs/promises"
import { crc32 } from "node:zlib"
import { Effect, type Fiber } from "effect"
import { makeDirectory, sync } from "../../internal/durable.ts"
import type { Source } from "../../model/Text.ts"
import { Damage, Missing } from "../sqlite/failures.ts"
import { clearRows, isCheckpoint, namesIn, ownerOnly, syncNames, withFile, writeWhole } from "../sqlite/files.ts"
import { Connection, loadBinding, preloadBinding } from "./binding.ts"
import { checkFiles } from "./checkFiles.ts"
import { collectSooner } from "./collecting.ts"
import { type Database, type Engine, type File, isOfDisk, type Reader, type Staging } from "./Engine.ts"
import { immutable, WriteBack } from "./WriteBack.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Texts that leave the heap for a while. They are in files without a name, and a file goes once all its texts are garbage.

/** A file takes no more texts beyond this size. */
const fullBytes = 2 ** 24

interface ScratchFile {
  readonly descriptor: number
  size: number
}

class ScratchFiles {
  private readonly directory: string
  private readonly descriptors = new Set<number>()
  private readonly collected = new FinalizationRegistry<number>((descriptor) => this.release(descriptor))
  private last: ScratchFile | undefined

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

  private create(): ScratchFile {
    fs.mkdirSync(this.directory, { recursive: true, mode: 0o700 })
    const path = `${this.directory}/open.scratch`
    const file = { descriptor: fs.openSync(path, "w+", ownerOnly), size: 0 }
    this.descriptors.add(file.descriptor)
    this.collected.register(file, file.descriptor)
    fs.unlinkSync(path)
    return file
  }

  private read({ descriptor }: ScratchFile, offset: number, length: number, checksum: number): string {
    if (!this.descriptors.has(descriptor)) throw new Error("it is closed")
    const bytes = Buffer.allocUnsafe(length)
    if (fs.readSync(descriptor, bytes, 0, length, offset) === length && crc32(bytes) === checksum) {
      return bytes.toString()
    }
    throw new Error("a temporary file was misread: check the disk, and start the node again")
  }

  private release(descriptor: number): void {
    if (this.descriptors.delete(descriptor)) fs.closeSync(descriptor)
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The engine.

/** The files that make a checkpoint. No other name is sent, or taken from another node. */
const needed = /^(CURRENT|(MANIFEST|OPTIONS)-\d{1,20}|\d{1,20}\.(sst|blob))$/

const readFrom = (path: string, offset: number, length: number): Buffer => {
  const bytes = Buffer.allocUnsafe(length)
  if (withFile(path, "r", (file) => fs.readSync(file, bytes, 0, length, offset)) === length) return bytes
  throw new Damage(`the file "${path}" is cut short`)
}

/** Each chunk is synced at once. A sync of a whole file would stop the node for too long. */
const appendTo = (directory: string, name: string, bytes: Buffer): void => {
  if (!needed.test(name)) throw new Error(`${JSON.stringify(name.slice(0, 64))} cannot be a file of a checkpoint`)
  withFile(`${directory}/${name}`, "a", (file) => {
    fs.writeFileSync(file, bytes)
    fs.fdatasyncSync(file)
  })
}

/** The last write before a checkpoint. If RocksDB's list of files is cut short, it opens an earlier state without a word. */
const seal = "~checkpoint"

/** Opens the files of a checkpoint, and checks that they are complete. */
const connectTo = (checkpoint: string, path: string, readOnly: boolean): Connection => {
  const db = new Connection(path, readOnly)
  if (db.get(seal) === checkpoint) return db
  db.close()
  throw new Damage(`the checkpoint "${checkpoint}" is incomplete: its MANIFEST is cut short, or from an older copy`)
}

/** The engine of a directory that nobody else uses. */
export class RocksEngine implements Engine {
  private readonly directory: string
  private readonly explain: (cause: unknown) => Error
  private readonly readers = new Set<Reader>()
  private readonly scratch: ScratchFiles
  private opened = 0
  private staged = 0
  /** An empty database that `preload` has opened, for the next store. */
  private spare: Database | undefined
  private preloading: Fiber.Fiber<void> | undefined
  private readonly stopCollecting = collectSooner(() => this.opened > 0)

  /** `explain` hears of each failure, and makes its error. */
  constructor(directory: string, explain: (cause: unknown) => Error) {
    this.directory = directory
    this.explain = explain
    this.scratch = new ScratchFiles(directory)
  }

  get format(): string {
    return `RocksDB ${loadBinding().versions.rocksdb}`
  }

  get checkpoints(): ReadonlyArray<string> {
    return namesIn(this.directory).filter(isCheckpoint)
  }

  /** After a failure, `open` tries again, and says why. */
  preload(): void {
    const openSpare = Effect.try(() => {
      if (this.opened === 0) this.spare = this.connect(undefined)
    })
    this.preloading ??= Effect.runFork(
      Effect.ignore(Effect.andThen(preloadBinding, Effect.delay(openSpare, "20 millis"))),
    )
  }

  open(checkpoint: string | undefined): Database {
    const { spare } = this
    this.spare = undefined
    if (spare !== undefined && checkpoint === undefined) return spare
    spare?.close()
    return this.connect(checkpoint)
  }

  read(checkpoint: string): Reader {
    loadBinding()
    const db = this.attempt(() => connectTo(checkpoint, this.existing(checkpoint), true))
    return this.readerOf(db, () => db.close())
  }

  filesOf(checkpoint: string): ReadonlyArray<File> {
    const path = this.attempt(() => this.existing(checkpoint))
    const fileOf = (name: string): File => ({
      name,
      size: fs.statSync(`${path}/${name}`).size,
      read: (offset, length) => this.attempt(() => readFrom(`${path}/${name}`, offset, length)),
    })
    return this.attempt(() => fs.readdirSync(path).filter((name) => needed.test(name)).sort().map(fileOf))
  }

  /** The directory has no checkpoint's name until it is whole, so the next start removes what a crash leaves. */
  stage(checkpoint: string): Staging {
    const [path, target] = [`${this.directory}/incoming.${++this.staged}`, this.pathOf(checkpoint)]
    let reader: Reader | undefined
    makeDirectory(path)
    return {
      append: (name, bytes) => appendTo(path, name, bytes),
      read: () => {
        checkFiles(path)
        const db = connectTo(checkpoint, path, true)
        return reader = this.readerOf(db, () => db.close(), (run) => run())
      },
      commit: () => {
        reader?.close()
        sync(path)
        fs.renameSync(path, target)
        syncNames(this.directory)
      },
      discard: () => {
        reader?.close()
        rm(path, { recursive: true, force: true }).catch(this.explain)
      },
    }
  }

  delete(checkpoint: string): Effect.Effect<void, Error> {
    return this.await(() => rm(this.pathOf(checkpoint), { recursive: true, force: true }))
  }

  spill(text: string): Source {
    return this.guarded(this.attempt(() => this.scratch.add(text)))
  }

  /** Closes all databases, and removes everything but the checkpoints. */
  close(): void {
    this.preloading?.interruptUnsafe()
    this.stopCollecting()
    this.scratch.close()
    for (const reader of this.readers) reader.close()
    clearRows(this.directory)
  }

  private connect(checkpoint: string | undefined): Database {
    loadBinding()
    const path = `${this.directory}/open.${++this.opened}`
    const db = this.attempt(() => {
      const from = checkpoint === undefined ? undefined : this.existing(checkpoint)
      fs.mkdirSync(path, { recursive: true, mode: 0o700 })
      if (from !== undefined) this.copy(from, path)
      return checkpoint === undefined ? new Connection(path, false) : connectTo(checkpoint, path, false)
    })
    const writeBack = new WriteBack({ directory: path, isCompacting: () => db.isCompacting, onFailure: this.explain })
    return {
      ...this.readerOf(db, () => db.destroy()),
      getMany: (keys) => this.attempt(() => db.getMany(keys)),
      set: (key, text) => this.attempt(() => db.set(key, text)),
      reserve: (length) => db.reserve(length),
      checkpoint: (name) =>
        this.await(async () => {
          db.set(seal, name)
          await writeBack.during(db.checkpoint(this.pathOf(name)))
          syncNames(this.directory)
        }),
      compact: (interval) => this.await(() => writeBack.during(db.compact(interval))),
    }
  }

  private readerOf(db: Connection, close: () => void, attempt = this.attempt.bind(this)): Reader {
    const reader: Reader = {
      get: (key) => attempt(() => db.get(key)),
      scan: (...request) => attempt(() => db.scan(...request)),
      count: (interval) => attempt(() => db.count(interval)),
      close: () => void (this.readers.delete(reader) && attempt(close)),
    }
    this.readers.add(reader)
    return reader
  }

  private copy(from: string, to: string): void {
    for (const name of fs.readdirSync(from)) {
      ;(immutable.test(name) ? fs.linkSync : fs.copyFileSync)(`${from}/${name}`, `${to}/${name}`)
    }
  }

  /** Without this file, RocksDB would make an empty database. */
  private existing(checkpoint: string): string {
    const path = this.pathOf(checkpoint)
    if (!fs.existsSync(`${path}/CURRENT`)) {
      throw new Missing(`the checkpoint "${checkpoint}" is missing from the folder "rows", or its file CURRENT is`)
    }
    checkFiles(path)
    return path
  }

  private pathOf(checkpoint: string): string {
    if (!isCheckpoint(checkpoint)) throw new Error(`"${checkpoint}" cannot be the name of a checkpoint`)
    return `${this.directory}/${checkpoint}`
  }

  /** A closure within `spill` would keep the text in the heap. */
  private guarded(read: Source): Source {
    return () => this.attempt(read)
  }

  private attempt<A>(run: () => A): A {
    try {
      return run()
    } catch (cause) {
      throw isOfDisk(cause) ? this.explain(cause) : cause
    }
  }

  private await(run: () => Promise<void>): Effect.Effect<void, Error> {
    return Effect.uninterruptible(Effect.tryPromise({ try: run, catch: this.explain }))
  }
}
