/** The parts of `@harperfast/rocksdb-js` that it does not promise, each by its name, and what we build on them. */
import { Buffer } from "node:buffer"
import { readdirSync, readFileSync } from "node:fs"
import { describe, expect, it } from "@effect/vitest"
import { Effect, Exit, Option, Result } from "effect"
import { graceMs, within } from "../../../src/internal/time/timeLimit.ts"
import { type RowStore, under } from "../../../src/model/RowStore.ts"
import { maxConnections } from "../../../src/replicated/server/limits.ts"
import { reservedFiles } from "../../../src/serve/limits.ts"
import { fileLimitIn, filesOfStore, limitsFile } from "../../../src/storage/limits.ts"
import { Connection, loadBinding, preloadBinding } from "../../../src/storage/rows/binding.ts"
import { RocksEngine } from "../../../src/storage/rows/RocksEngine.ts"
import { Stores } from "../../../src/storage/rows/Store.ts"
import { temporaryDirectory } from "../sqlite/fixture.ts"
import { pairsOf } from "./conformance.ts"

const { constants, DBIterator, RocksDatabase } = loadBinding()

const opened = <A extends { close(): void }>(open: (path: string) => A) =>
  Effect.flatMap(
    temporaryDirectory,
    (path) => Effect.acquireRelease(Effect.sync(() => open(path)), (it) => Effect.sync(() => it.close())),
  )

/** A database with two pairs, and with buffers of ours. */
const bare = Effect.map(
  opened((path) => RocksDatabase.open(path, { encoding: "binary", keyEncoding: "binary" })),
  (db) => {
    for (const key of "ab") db.putSync(Buffer.from(key), Buffer.from(key.repeat(3)))
    const [native, keys, texts, lengths] = [db.store.db, Buffer.alloc(8), Buffer.alloc(8), new Uint32Array(2)]
    const wrapper = db.getRange()[Symbol.iterator]() as InstanceType<typeof DBIterator>
    wrapper.return()
    native.setDefaultKeyBuffer(keys)
    native.setDefaultValueBuffer(texts)
    native.setIteratorState(Buffer.from(lengths.buffer))
    const iterate = (flags: number, bounds: string) => {
      keys.write(bounds)
      const iterator = Reflect.construct(wrapper.iterator.constructor, [native, flags, 1, 1, 2])
      const pairs = []
      while (iterator.next() === constants.ITERATOR_RESULT_FAST) {
        pairs.push([keys.toString("utf8", 0, lengths[0]), texts.toString("utf8", 0, lengths[1])])
      }
      return { iterator, pairs }
    }
    return { db, native, keys, texts, wrapper, iterate }
  },
)

const part = (name: string, check: (given: Effect.Success<typeof bare>) => void) =>
  it.live(name, () => Effect.map(bare, check))

const bounded = (text: string) => {
  const bytes = Buffer.alloc(16, text)
  return Object.assign(bytes, { start: 0, end: text.length, dataView: new DataView(bytes.buffer) })
}

describe("rocksdb-js still has", () => {
  part("store.db.getSync, with setDefaultKeyBuffer and setDefaultValueBuffer", ({ keys, native, texts }) => {
    expect([native.getSync(keys.write("b"), 0), texts.toString("utf8", 0, 3)]).toEqual([3, "bbb"])
    expect([native.getSync(Buffer.from("a"), 0), native.getSync(keys.write("c"), 0)]).toEqual([3, undefined])
  })

  part("store.db.putSync and removeSync, which take a key from start to end", ({ keys, native }) => {
    native.putSync(bounded("c"), Buffer.from("too long for the buffer"), undefined)
    native.removeSync(bounded("a"), undefined)
    expect(String(native.getSync(keys.write("c"), 0))).toBe("too long for the buffer")
    expect(native.getSync(keys.write("a"), 0)).toBeUndefined()
  })

  part("store.keyBuffer, into which the bounds of a compaction go", ({ db }) => {
    db.store.keyBuffer = bounded("")
    expect(db.store.encodeKey(Buffer.from("a"))).toBe(db.store.keyBuffer)
  })

  part("DBIterator.iterator, behind getRange", ({ wrapper }) => {
    expect([wrapper instanceof DBIterator, typeof wrapper.iterator.next]).toEqual([true, "function"])
  })

  part("the constructor of the native iterator, its flags, and setIteratorState", ({ iterate }) => {
    const { ITERATOR_INCLUDE_VALUES_FLAG: values, ITERATOR_INCLUSIVE_END_FLAG, ITERATOR_REVERSE_FLAG } = constants
    expect(iterate(values, "ab").pairs).toEqual([["a", "aaa"]])
    expect(iterate(values | ITERATOR_REVERSE_FLAG | ITERATOR_INCLUSIVE_END_FLAG, "ab").pairs)
      .toEqual([["b", "bbb"], ["a", "aaa"]])
  })

  part("a native iterator that may be ended twice", ({ iterate }) => {
    const { iterator } = iterate(0, "ab")
    expect(() => [iterator.return(), iterator.return()]).not.toThrow()
  })
})

it.live("the binding can be loaded in steps, since it still has the imports that those name", () =>
  Effect.map(Effect.exit(preloadBinding), (exit) => expect(exit).toEqual(Exit.void)))

it.live("RocksDB still says whether it compacts, and a closed database does not", () =>
  Effect.map(opened((path) => new Connection(path, false)), (db) => {
    expect(db.isCompacting).toBe(false)
    db.close()
    expect(db.isCompacting).toBe(false)
  }))

describe("A time limit", () => {
  const limitMs = 1 - graceMs
  const [longKey, longText] = ["2:".padEnd(70_000, "k"), "é".repeat(100_000)]
  const reads: Record<string, (store: RowStore, round: number) => unknown> = {
    "a get of a long text": (store) => store.get("1:a"),
    "a scan of long texts": (store, round) => store.scan(under("1:"), 2 + round, false),
    "a count of long keys": (store) => store.count({ from: `${longKey}b`, to: "3" }),
  }

  /** A store that has not seen its long pairs yet. */
  const restarted = Effect.gen(function* () {
    const stores = new Stores(yield* opened((path) => new RocksEngine(path, (cause) => new Error("disk", { cause }))))
    const store = stores.open()
    for (const end of "abc") [[`1:${end}`, longText], [longKey + end, "."]].forEach(([k, v]) => store.set(k!, v, 0))
    yield* store.checkpoint("c")
    store.close()
    return stores.open("c")
  })

  it.live.each(Object.keys(reads))(
    "stops a handler that catches every error, in %s",
    (name) =>
      Effect.map(restarted, (store) => {
        const caught: Array<unknown> = []
        const handler = () => {
          for (let round = 0; caught.length === 0; round++) {
            Result.mapError(Result.try(() => reads[name]!(store, round)), (thrown) => caught.push(thrown))
          }
        }
        for (let stops = 0; stops < 30; stops++) within(limitMs, handler)
        expect([caught, store.failure, pairsOf(store).length]).toEqual([[], undefined, 6])
      }),
  )

  it.live("stops a prefetch", () =>
    Effect.map(restarted, (store) => {
      const prefetching = (untilMs: number) => () => {
        while (performance.now() < untilMs) store.prefetch(["1:a", "1:none"])
        expect.unreachable("it ran on")
      }
      const startMs = performance.now()
      for (let stops = 0; stops < 60; stops++) {
        expect(within(limitMs, prefetching(startMs + 60_000))).toEqual(Option.none())
      }
      expect([store.failure, store.get("1:a") === longText]).toEqual([undefined, true])
    }))

  it.live("leaves no iterator open beyond the next write", () =>
    Effect.map(opened((path) => new Connection(path, false)), (db) => {
      for (let at = 0; at < 100; at++) db.set(`1:${at}`, "text")
      const scanning = () => {
        for (;;) db.scan(under("1:"), Infinity, false)
      }
      for (let stops = 0; stops < 20; stops++) within(limitMs, scanning)
      db.set("1:0", undefined)
      db["db"].flushSync()
      // An open iterator keeps the set of files that it began with.
      expect(db["db"].getDBIntProperty("rocksdb.num-live-versions")).toBe(1)
    }))
})

it("the files of two stores and of two checkpoints that travel fit beside the clients of a node", () => {
  const own = (limit: number) => 2 * filesOfStore(limit) + 2 * filesOfStore(undefined)
  expect(2 * filesOfStore(1024)).toBeLessThanOrEqual(reservedFiles / 2)
  const limits = Array.from({ length: 100 }, (_, at) => 1024 * at).filter((limit) => own(limit) > own(0))
  expect(limits.filter((limit) => own(limit) + reservedFiles + maxConnections > limit)).toEqual([])
})

it.live("a database keeps to its number of open files, whether they hold short or long texts", () =>
  Effect.map(temporaryDirectory, (path) => {
    const keys = Array.from({ length: 50 }, (_, at) => `1:${10 + at}`)
    const written = new Connection(path, false)
    for (const key of keys) {
      written.set(key, "x".repeat(5000))
      written["db"].flushSync()
    }
    written.close()
    const options = readFileSync(`${path}/${readdirSync(path).findLast((name) => name.startsWith("OPTIONS"))}`, "utf8")
    expect(options).toContain(`max_open_files=${filesOfStore(fileLimitIn(readFileSync(limitsFile, "utf8")))}\n`)
    const [before, read] = [readdirSync("/proc/self/fd").length, new Connection(path, true)]
    expect(keys.map((key) => read.get(key)?.length)).toEqual(keys.map(() => 5000))
    expect(readdirSync("/proc/self/fd").length - before).toBeLessThanOrEqual(filesOfStore(undefined))
    read.close()
  }))
