/**
 * Opens RocksDB with texts as keys and values. Its native code is loaded only then, so a node with small tables never pays for it.
 *
 * @module
 */
import type * as Rocks from "@harperfast/rocksdb-js"
import { Buffer } from "node:buffer"
import { createRequire } from "node:module"
import { messageOf } from "../../../internal/messageOf.ts"
import { once } from "../../../internal/once.ts"
import type { Interval, Pair } from "../../../model/RowStore.ts"

/** Loads the package. */
export const load: () => typeof Rocks = once(() => {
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

const scratch = Buffer.alloc(2 ** 16)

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
  3 * text.length > scratch.length ? Buffer.from(text) : scratch.subarray(0, scratch.write(text))

/** Opens a database. One that is only read is read in order, and needs neither filters nor many files at once. */
export const connect = (path: string, readOnly: boolean): Rocks.RocksDatabase => {
  const { RocksDatabase, Store } = load()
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
export const get = ({ store }: Rocks.RocksDatabase, key: string): string | undefined =>
  store.decodeValue(store.getSync(store.db, key))

export const put = ({ store }: Rocks.RocksDatabase, key: string, text: string): void =>
  store.db.putSync(store.encodeKey(key), encode(text), undefined)

/** Bounds that the binding takes, and that include the interval. */
export const boundsOf = ({ from, to }: Interval): { readonly start: string; readonly end: string } => ({
  start: from.slice(0, maxBoundLength),
  end: to.length > maxBoundLength ? `${to.slice(0, maxBoundLength)}~` : to,
})

/** Use this for counting too: at a damaged block, the binding's `getKeysCount` returns a lower count and no error (2.15.0). */
export const scan = (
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
