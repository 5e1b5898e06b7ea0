/**
 * Databases of RocksDB in a directory. Each checkpoint is a directory in there, and so is each open database. They
 * share their large files by hard links. README.md says why it is RocksDB.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import {
  closeSync,
  copyFileSync,
  existsSync,
  linkSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  unlinkSync,
} from "node:fs"
import { rm } from "node:fs/promises"
import { createRequire } from "node:module"
import { crc32 } from "node:zlib"
import type * as Rocks from "@harperfast/rocksdb-js"
import { Effect } from "effect"
import { once } from "../../internal/memoize.ts"
import { messageOf } from "../../internal/messageOf.ts"
import type { Interval, Pair } from "../../model/RowStore.ts"
import type { Source } from "../../model/Text.ts"
import { Damage, Missing } from "../sqlite/failures.ts"
import { clearRows, isCheckpoint, namesIn, ownerOnly, syncNames, writeWhole } from "../sqlite/files.ts"
import { collectSooner } from "./collecting.ts"
import type { Database, Engine, Reader } from "./Engine.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Texts that leave the heap for a while. They are in files without a name, and a file goes once all its texts are garbage.

/** A file takes no more texts beyond this size. */
const fullBytes = 2 ** 24

interface File {
  readonly descriptor: number
  size: number
}

/** The scratch files in a directory. */
class ScratchFiles {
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

// ---------------------------------------------------------------------------------------------------------------------
// Opens RocksDB with texts as keys and values. Its native code is loaded only then, so a node with small tables never pays for it.

/** Loads the package. */
const loadBinding: () => typeof Rocks = once(() => {
  try {
    const rocks: typeof Rocks = createRequire(import.meta.url)("@harperfast/rocksdb-js")
    rocks.RocksDatabase.config({ occValidation: "serial" })
    return rocks
  } catch (cause) {
    const cure =
      "install the package with its optional dependencies (npm skips them on an old Node), leave it out of bundles, and on Deno pass --allow-ffi"
    throw new Error(`@harperfast/rocksdb-js cannot be loaded (${messageOf(cause).split("\n")[0]}); ${cure}`, { cause })
  }
})

/** The binding passes a key, or both bounds of a range, in one buffer of this size. */
const keyBytes = 4096
const maxBoundLength = keyBytes / 2 - 1

const encodingBuffer = Buffer.alloc(2 ** 16)

const options: Rocks.RocksDatabaseOptions = {
  // The node's log is durable already.
  disableWAL: true,
  // The system's cache has the blocks, and the node's own has the rows. A third one, or compression, makes reads slower.
  noBlockCache: true,
  compression: "none",
  // Each checkpoint empties the buffer, usually before it is full.
  writeBufferSize: 2 ** 25,
  maxWriteBufferNumber: 3,
  maxWriteBufferSizeToMaintain: 1,
  parallelismThreads: 2,
  infoLogLevel: 2,
  keyEncoder: {
    readKey: (source, start, end) => source.toString("latin1", start, end),
    writeKey: (key, target, start) => {
      const text = String(key)
      for (let at = 0; at < text.length; at++) target[start + at] = text.charCodeAt(at)
      return start + text.length
    },
  },
}

const encode = (text: string): Buffer =>
  3 * text.length > encodingBuffer.length ? Buffer.from(text) : encodingBuffer.subarray(0, encodingBuffer.write(text))

/** Opens a database. One that is only read is read in order, and needs neither filters nor many files at once. */
const connect = (path: string, readOnly: boolean): Rocks.RocksDatabase => {
  const { RocksDatabase, Store } = loadBinding()
  const store = new Store(path, {
    ...options,
    ...readOnly && { readOnly, bloomFilterBitsPerKey: 0, maxOpenFiles: 64 },
    encoder: { encode, decode: (bytes) => bytes.toString("utf8", 0, bytes.end) },
  })
  const encodeShort = store.encodeKey.bind(store)
  store.encodeKey = (key) => {
    if (typeof key !== "string" || key.length <= keyBytes) return encodeShort(key)
    const bytes = Buffer.alloc(key.length, key, "latin1")
    return Object.assign(bytes, { start: 0, end: key.length, dataView: new DataView(bytes.buffer) })
  }
  return RocksDatabase.open(store)
}

/** The binding's own `getSync` and `putSync` first ask its native code whether it is open, which that checks anyway. */
const get = ({ store }: Rocks.RocksDatabase, key: string): string | undefined =>
  store.decodeValue(store.getSync(store.db, key))

const put = ({ store }: Rocks.RocksDatabase, key: string, text: string): void =>
  store.db.putSync(store.encodeKey(key), encode(text), undefined)

/** Bounds that the binding takes, and that include the interval. */
const boundsOf = ({ from, to }: Interval): { readonly start: string; readonly end: string } => ({
  start: from.slice(0, maxBoundLength),
  end: to.length > maxBoundLength ? `${to.slice(0, maxBoundLength)}~` : to,
})

/** Use this for counting too: at a damaged block, the binding's `getKeysCount` returns a lower count and no error (2.15.0). */
const scan = (
  db: Rocks.RocksDatabase,
  interval: Interval,
  limit: number,
  reverse: boolean,
): ReadonlyArray<Pair> => {
  const { end, start } = boundsOf(interval)
  const bounds = reverse ? { start: end, end: start, reverse, exclusiveStart: false } : { start, end }
  const range: Iterable<{ readonly key: string; readonly value: string }> = db.getRange(bounds)
  const pairs: Array<Pair> = []
  for (const { key, value } of range) {
    if (key >= interval.from && key < interval.to && pairs.push([key, value]) === limit) break
  }
  return pairs
}

// ---------------------------------------------------------------------------------------------------------------------
// The engine.

/** Files that RocksDB never changes. */
const immutable = /\.(sst|blob)$/

/** The last write before a checkpoint. If RocksDB's list of files is cut short, it opens an earlier state without a word. */
const seal = "~checkpoint"

/** Opens the files of a checkpoint, and checks that they are complete. */
const connectTo = (checkpoint: string, path: string, readOnly: boolean): Rocks.RocksDatabase => {
  try {
    const db = connect(path, readOnly)
    if (get(db, seal) === checkpoint) return db
    db.close()
  } catch (cause) {
    if (!/No such file|does not exist/i.test(messageOf(cause))) throw cause
  }
  throw new Damage(`the checkpoint "${checkpoint}" is incomplete`)
}

/** The engine of a directory that nobody else uses. */
export class RocksEngine implements Engine {
  private readonly directory: string
  private readonly explain: (cause: unknown) => Error
  private readonly readers = new Set<Reader>()
  private readonly scratch: ScratchFiles
  private opened = 0
  private readonly stopCollecting = collectSooner(() => this.opened > 0)

  /** `explain` hears of each failure, and makes its error. */
  constructor(directory: string, explain: (cause: unknown) => Error) {
    this.directory = directory
    this.explain = explain
    this.scratch = new ScratchFiles(directory)
  }

  get checkpoints(): ReadonlyArray<string> {
    return namesIn(this.directory).filter(isCheckpoint)
  }

  open(checkpoint: string | undefined): Database {
    loadBinding()
    const path = `${this.directory}/open.${++this.opened}`
    const db = this.attempt(() => {
      const from = checkpoint === undefined ? undefined : this.existing(checkpoint)
      mkdirSync(path, { recursive: true, mode: 0o700 })
      if (from !== undefined) this.copy(from, path)
      return checkpoint === undefined ? connect(path, false) : connectTo(checkpoint, path, false)
    })
    return {
      ...this.readerOf(db, () => db.destroy()),
      getMany: (keys) => this.attempt(() => db.getManySync([...keys])),
      set: (key, text) => this.attempt(() => text === undefined ? db.removeSync(key) : put(db, key, text)),
      checkpoint: (name) =>
        this.await(async () => {
          put(db, seal, name)
          await db.createCheckpoint(this.pathOf(name))
          syncNames(this.directory)
        }),
      // Long texts are in files of their own, which only a compaction of the bottom level frees.
      compact: (interval) => this.await(() => db.compact({ ...boundsOf(interval), bottommost: true })),
    }
  }

  read(checkpoint: string): Reader {
    loadBinding()
    const db = this.attempt(() => connectTo(checkpoint, this.existing(checkpoint), true))
    return this.readerOf(db, () => db.close())
  }

  delete(checkpoint: string): Effect.Effect<void, Error> {
    return this.await(() => rm(this.pathOf(checkpoint), { recursive: true, force: true }))
  }

  spill(text: string): Source {
    return this.guarded(this.attempt(() => this.scratch.add(text)))
  }

  /** Closes all databases, and removes everything but the checkpoints. */
  close(): void {
    this.stopCollecting()
    this.scratch.close()
    for (const reader of this.readers) reader.close()
    clearRows(this.directory)
  }

  private readerOf(db: Rocks.RocksDatabase, close: () => void): Reader {
    const reader: Reader = {
      get: (key) => this.attempt(() => get(db, key)),
      scan: (...request) => this.attempt(() => scan(db, ...request)),
      close: () => void (this.readers.delete(reader) && this.attempt(close)),
    }
    this.readers.add(reader)
    return reader
  }

  private copy(from: string, to: string): void {
    for (const name of readdirSync(from)) {
      ;(immutable.test(name) ? linkSync : copyFileSync)(`${from}/${name}`, `${to}/${name}`)
    }
  }

  /** Without this file, RocksDB would make an empty database. */
  private existing(checkpoint: string): string {
    if (existsSync(`${this.pathOf(checkpoint)}/CURRENT`)) return this.pathOf(checkpoint)
    throw new Missing(`the checkpoint "${checkpoint}" is missing from the folder "rows"`)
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
      throw cause instanceof RangeError ? cause : this.explain(cause)
    }
  }

  private await(run: () => Promise<void>): Effect.Effect<void, Error> {
    return Effect.uninterruptible(Effect.tryPromise({ try: run, catch: this.explain }))
  }
}
