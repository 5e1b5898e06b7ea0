/**
 * A database of RocksDB, with texts as keys and values. Only this file uses `@harperfast/rocksdb-js`, and it goes below the
 * public interface. Each such part has a test by its name. The native code is loaded with the first database, so a node with
 * small tables never pays for it.
 *
 * A time limit may end a read at any point. If the native code is making a `Buffer` just then, Deno 2.9.6 throws `null` in
 * place of the stop, and the handler runs on without a limit. So gets and scans pass everything through our own buffers, which
 * are large enough for the longest pair.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { readFileSync } from "node:fs"
import { createRequire } from "node:module"
import type * as Rocks from "@harperfast/rocksdb-js"
import { type Cause, Effect, Result } from "effect"
import { invariant } from "../../internal/invariant.ts"
import { once } from "../../internal/memoize.ts"
import { decodeUtf8 } from "../../internal/utf8.ts"
import type { Interval, Pair } from "../../model/RowStore.ts"
import { fileLimitIn, filesOfStore, limitsFile } from "../limits.ts"
import { whyNotLoaded } from "./platform.ts"

const name = "@harperfast/rocksdb-js"

export const loadBinding: () => typeof Rocks = once(() => {
  try {
    const rocks: typeof Rocks = createRequire(import.meta.url)(name)
    rocks.RocksDatabase.config({ occValidation: "serial" })
    return rocks
  } catch (cause) {
    throw new Error(`${name} cannot be loaded: ${whyNotLoaded(cause)}`, { cause })
  }
})

/** These imports of the binding take most of the time that it needs to load. */
const slowImports = ["node:child_process", "node:crypto", "msgpackr"]

const loadImport = (specifier: string): unknown =>
  createRequire(createRequire(import.meta.url).resolve(name))(specifier)

/** Loads the binding in steps, with other work in between. All at once, that would stop a node for 50 ms. */
export const preloadBinding: Effect.Effect<void, Cause.UnknownError> = Effect.gen(function* () {
  for (const specifier of slowImports) {
    yield* Effect.try(() => loadImport(specifier))
    yield* Effect.sleep("20 millis")
  }
  yield* Effect.try(loadBinding)
})

/** Returns where the key ends. For short keys, a loop is faster than `Buffer.write`. */
const writeKey = (key: string, target: Buffer, start: number): number => {
  for (let at = 0; at < key.length; at++) target[start + at] = key.charCodeAt(at)
  return start + key.length
}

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
  // Long texts get files of their own, so that a compaction rarely copies them.
  minBlobSize: 2048,
  encoding: "binary",
  keyEncoder: {
    readKey: (source, start, end) => source.toString("latin1", start, end),
    writeKey: (key, target, start) => writeKey(String(key), target, start),
  },
}

/** A database that is only read is read in order, and needs neither filters nor many files at once. */
const optionsOf = (readOnly: boolean): Rocks.RocksDatabaseOptions => {
  if (readOnly) return { ...options, readOnly, bloomFilterBitsPerKey: 0, maxOpenFiles: filesOfStore(undefined) }
  const limits = Result.getOrElse(Result.try(() => readFileSync(limitsFile, "utf8")), () => "")
  return { ...options, maxOpenFiles: filesOfStore(fileLimitIn(limits)) }
}

type NativeIterator = Rocks.DBIterator<unknown>["iterator"]

/** The binding does not export this class. Its own wrapper reads from its own buffers. */
const iteratorClassOf = (db: Rocks.RocksDatabase): new (...args: ReadonlyArray<unknown>) => NativeIterator => {
  const wrapper = db.getRange({ start: "~", end: "~" })[Symbol.iterator]()
  invariant(wrapper instanceof loadBinding().DBIterator, "the binding of RocksDB has other iterators")
  wrapper.return()
  return Object.getPrototypeOf(wrapper.iterator).constructor
}

const keyBufferOf = (size: number): Rocks.Store["keyBuffer"] => {
  const bytes = Buffer.allocUnsafeSlow(size)
  return Object.assign(bytes, { start: 0, end: 0, dataView: new DataView(bytes.buffer) })
}

/** An open database. */
export class Connection {
  private readonly db: Rocks.RocksDatabase
  private readonly native: Rocks.Store["db"]
  private readonly Iterator: ReturnType<typeof iteratorClassOf>
  /** The buffers have room for a pair of this length, and for two bounds. */
  private room = 0
  private keys = keyBufferOf(0)
  private texts = Buffer.alloc(0)
  /** The lengths of the key and the text that an iterator has put into the buffers. */
  private readonly lengths = new Uint32Array(new ArrayBuffer(8))
  /** A stop leaves it open. Then it would keep old files on the disk. */
  private iterator: NativeIterator | undefined

  constructor(path: string, readOnly: boolean) {
    this.db = loadBinding().RocksDatabase.open(path, optionsOf(readOnly))
    this.native = this.db.store.db
    this.Iterator = iteratorClassOf(this.db)
    this.native.setIteratorState(Buffer.from(this.lengths.buffer))
    this.reserve(2 ** 14)
  }

  /** Whether a compaction is running or due. */
  get isCompacting(): boolean {
    const { db } = this
    const counts = ["rocksdb.num-running-compactions", "rocksdb.compaction-pending"]
    return db.isOpen() && counts.some((property) => db.getDBIntProperty(property) !== 0)
  }

  /** Makes room for pairs of this length. Pages that no pair has reached take no memory. It must not run under a time limit. */
  reserve(length: number): void {
    if (length < this.room) return
    const room = 2 ** Math.ceil(Math.log2(length + 1))
    this.native.setDefaultKeyBuffer(this.keys = this.db.store.keyBuffer = keyBufferOf(2 * room + 1))
    this.native.setDefaultValueBuffer(this.texts = Buffer.allocUnsafeSlow(3 * room))
    this.room = room
  }

  get(key: string): string | undefined {
    const given = key.length > this.room ? Buffer.from(key, "latin1") : writeKey(key, this.keys, 0)
    const found: Buffer | number | undefined = this.native.getSync(given, 0, undefined, undefined)
    return typeof found === "number" ? this.textUpTo(found) : found && decodeUtf8(found)
  }

  /** For short keys. It makes a `Buffer`, so whoever calls it under a time limit must let a thrown `null` pass. */
  getMany(keys: ReadonlyArray<string>): ReadonlyArray<string | undefined> {
    // For a single key, the binding would use its own buffers.
    if (keys.length === 1) return keys.map((key) => this.get(key))
    return this.db.getManyBinarySync([...keys]).map((bytes) => bytes && decodeUtf8(bytes))
  }

  /** The binding's own `putSync` first asks its native code whether it is open, which that checks anyway. */
  set(key: string, text: string | undefined): void {
    this.endScan()
    this.reserve(key.length + (text === undefined ? 0 : text.length))
    const { keys, native, texts } = this
    keys.end = writeKey(key, keys, 0)
    if (text === undefined) native.removeSync(keys, undefined)
    else native.putSync(keys, texts.subarray(0, texts.write(text)), undefined)
  }

  /**
   * At a damaged block, the binding returns a lower count and no error. A block behind the last key would not even lower it, so
   * a scan reads back to that key.
   */
  count(interval: Interval): number {
    this.reserve(Math.max(interval.from.length, interval.to.length))
    this.scan(interval, 1, true)
    return this.db.getKeysCount(this.boundsOf(interval))
  }

  scan(interval: Interval, limit: number, reverse: boolean): ReadonlyArray<Pair> {
    const { ITERATOR_INCLUDE_VALUES_FLAG, ITERATOR_INCLUSIVE_END_FLAG, ITERATOR_REVERSE_FLAG } = loadBinding().constants
    const flags = ITERATOR_INCLUDE_VALUES_FLAG | (reverse ? ITERATOR_REVERSE_FLAG | ITERATOR_INCLUSIVE_END_FLAG : 0)
    const { end, start } = this.boundsOf(interval)
    const middle = writeKey(start, this.keys, 0)
    this.endScan()
    const iterator = this.iterator = new this.Iterator(
      this.native,
      flags,
      middle,
      middle,
      writeKey(end, this.keys, middle),
    )
    const pairs: Array<Pair> = []
    for (let pair; pairs.length < limit && (pair = this.next(iterator)) !== undefined;) {
      if (pair[0] >= interval.from && pair[0] < interval.to) pairs.push(pair)
    }
    this.endScan()
    return pairs
  }

  checkpoint(path: string): Promise<void> {
    return this.db.createCheckpoint(path)
  }

  /** Long texts are in files of their own, which only a compaction of the bottom level frees. */
  compact(interval: Interval): Promise<void> {
    this.endScan()
    return this.db.compact({ ...this.boundsOf(interval), bottommost: true })
  }

  close(): void {
    this.db.close()
  }

  /** Closes it, and removes its files. */
  destroy(): void {
    this.db.destroy()
  }

  /** Bounds that fit the buffer, and that include the interval. */
  private boundsOf({ from, to }: Interval): { readonly start: string; readonly end: string } {
    const { room } = this
    return { start: from.slice(0, room), end: to.length > room ? `${to.slice(0, room)}~` : to }
  }

  private next(iterator: NativeIterator): Pair | undefined {
    const found = iterator.next()
    if (found === loadBinding().constants.ITERATOR_RESULT_DONE) return undefined
    if (typeof found === "object") return [found.key.toString("latin1"), String(found.value)]
    return [this.keys.toString("latin1", 0, this.lengths[0]), this.textUpTo(this.lengths[1])]
  }

  private textUpTo(end: number | undefined): string {
    return decodeUtf8(new Uint8Array(this.texts.buffer, this.texts.byteOffset, end))
  }

  private endScan(): void {
    this.iterator?.return()
    this.iterator = undefined
  }
}
