import { Buffer } from "node:buffer"
import { cpSync, existsSync, readdirSync, readFileSync, renameSync, rmSync, truncateSync, writeFileSync } from "node:fs"
import { dirname } from "node:path"
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { vi } from "vitest"
import type { RowStore } from "../../../src/model/RowStore.ts"
import { checkFiles } from "../../../src/storage/rows/checkFiles.ts"
import { Stores } from "../../../src/storage/rows/Store.ts"
import { filesOf, rowsIn } from "../../../src/storage/sqlite/files.ts"
import { make } from "../../../src/storage/sqlite/serve.ts"
import { optionsFor, temporaryDirectory } from "../sqlite/fixture.ts"
import { conformance, copy, pairsOf, set } from "./conformance.ts"

const newDisk = Effect.flatMap(temporaryDirectory, (directory) => Effect.orDie(make(optionsFor(directory, "new"))))

conformance("RocksDB", Effect.map(newDisk, ({ engine }) => engine))

const keys = Array.from({ length: 10_000 }, (_, at) => `1:${10_000 + at}`)
const filled = (store: RowStore, length = 20) => {
  for (const key of keys) store.set(key, "v".repeat(length), 0)
  return store
}

const flip = (path: string) => writeFileSync(path, readFileSync(path, "latin1").replace("vvv", "vwv"), "latin1")

it.live.each(
  [
    ["a wrong bit, in a get", /sst$/, flip, (store: RowStore) => store.get("1:10000")],
    ["a wrong bit, in a prefetch", /sst$/, flip, (store: RowStore) => {
      store.prefetch(["1:10000", "1:10001"])
      return store.get("1:19999")
    }],
    ["a wrong bit, in a scan", /sst$/, flip, pairsOf],
    ["a wrong bit, in a count", /sst$/, flip, (store: RowStore) => store.count({ from: "1:10001", to: "1:10005" })],
    ["a file that is cut", /sst$/, (path: string) => truncateSync(path, 5000), pairsOf],
    ["a file that is missing", /sst$/, rmSync, pairsOf],
    ["a list of files that is missing", /MANIFEST/, rmSync, pairsOf],
    [
      "a list of files that is cut",
      /MANIFEST/,
      (path: string) => truncateSync(path, readFileSync(path).length - 60),
      pairsOf,
    ],
  ] as const,
)(
  "damage fails the whole disk, which is refused from then on (%#)",
  ([_, file, harm, read]) =>
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      yield* Effect.scoped(Effect.gen(function* () {
        const { engine, storage } = yield* make(optionsFor(directory, "new"))
        const store = new Stores(engine).open()
        yield* store.checkpoint("earlier")
        yield* filled(store).checkpoint("c")
        harm(String(rowsIn(filesOf(directory), (name) => name === "c").filter((path) => file.test(path)).sort().at(-1)))
        expect(() => read(new Stores(engine).open("c"))).toThrow(/--disk replaced/)
        expect(yield* Effect.flip(storage.sync)).toMatchObject({ _tag: "StorageError" })
      }))
      expect(yield* Effect.flip(make(optionsFor(directory)))).toMatchObject({ reason: "Damaged" })
    }),
)

it.live("refuses each wrong bit in a list of files, which may fill several blocks, before RocksDB reads it", () =>
  Effect.gen(function* () {
    const directory = yield* temporaryDirectory
    const db = (yield* make(optionsFor(directory, "new"))).engine.open(undefined)
    // The list names the first key of each file.
    db.set(`1:${"k".repeat(40_000)}`, "v")
    yield* db.checkpoint("c")
    const path = String(rowsIn(filesOf(directory), (name) => name === "c").find((path) => path.includes("MANIFEST")))
    const [check, intact] = [() => checkFiles(dirname(path)), readFileSync(path)]
    expect(intact.length).toBeGreaterThan(2 ** 15)
    check()
    for (
      const at of [0, 2 ** 15, intact.length - 16].flatMap((from) => Array.from({ length: 16 }, (_, at) => from + at))
    ) {
      for (let bit = 1; bit < 256; bit *= 2) {
        writeFileSync(path, intact.map((byte, index) => index === at ? byte ^ bit : byte))
        expect(check).toThrow(/the file "rows\/c\/MANIFEST-\d+" is damaged at byte/)
      }
    }
  }))

it.live("opens again once its missing folder is back", () =>
  Effect.gen(function* () {
    const directory = yield* temporaryDirectory
    const { rows } = filesOf(directory)
    const stores = (start?: "new") => Effect.map(make(optionsFor(directory, start)), ({ engine }) => new Stores(engine))
    yield* Effect.scoped(Effect.flatMap(stores("new"), (stores) => filled(stores.open()).checkpoint("c")))
    renameSync(rows, `${rows}.away`)
    yield* Effect.scoped(Effect.map(stores(), (stores) => expect(() => stores.open("c")).toThrow(/is missing/)))
    expect(existsSync(rows)).toBe(false)
    renameSync(`${rows}.away`, rows)
    expect(pairsOf((yield* stores()).open("c"))).toHaveLength(keys.length)
  }))

/** A disk, with its stores and the names in its folder of rows. */
const diskAt = Effect.fnUntraced(function* (start: "new" | "existing" = "new", given?: string) {
  const directory = given ?? (yield* temporaryDirectory)
  const { engine, storage } = yield* make(optionsFor(directory, start))
  const { rows } = filesOf(directory)
  return { directory, engine, rows, storage, stores: new Stores(engine), names: () => readdirSync(rows) }
})

it.live("damage in any of the sender's files does not spread, and does not fail the receiver's disk", () =>
  Effect.gen(function* () {
    const [from, to] = [yield* diskAt(), yield* diskAt()]
    const store = from.stores.open()
    // Long texts have files of their own. The last blocks of the space hold only rows that are removed.
    for (const [at, key] of keys.slice(0, 400).entries()) set(store, key, "v".repeat(at % 100 === 0 ? 3000 : 60))
    yield* store.checkpoint("earlier")
    for (const key of keys.slice(220, 400)) set(store, key)
    yield* store.checkpoint("c")
    const [pairs, refused] = [pairsOf(store), new Set<string>()]
    for (const path of rowsIn(filesOf(from.directory), (name) => name === "c")) {
      const intact = readFileSync(path)
      const stride = path.endsWith("sst") ? 1500 : Math.ceil(intact.length / 5)
      for (let at = intact.length - 1; at >= 0; at -= stride) {
        const offer = from.stores.files.offer("c")
        writeFileSync(path, intact.map((byte, index) => index === at ? byte ^ 4 : byte))
        if (copy(from.stores, to.stores, offer.name) !== "complete") refused.add(path.replace(/.*[./]|-\d+$/g, ""))
        else {
          const db = to.engine.open("c")
          yield* db.compact({ from: " ", to: "~~" })
          expect(db.scan({ from: "", to: "~" }, Infinity, false)).toEqual(pairs)
          db.close()
          yield* to.stores.keepOnly(undefined, 1)
        }
      }
      writeFileSync(path, intact)
    }
    expect([...refused]).toEqual(expect.arrayContaining(["sst", "blob", "CURRENT", "MANIFEST"]))
    yield* to.storage.sync
    yield* Effect.promise(() => vi.waitFor(() => expect(to.names()).toEqual([])))
  }))

it.live("takes no name from another node that could leave the checkpoint's directory", () =>
  Effect.gen(function* () {
    const { directory, engine, names, rows } = yield* diskAt()
    const [staging, before] = [engine.stage("c"), readdirSync(directory)]
    for (const name of ["../000001.sst", `${directory}/CURRENT`, "..", "", "CURRENT\n", "a/../1.sst", "..\\1.sst"]) {
      expect(() => staging.append(name, Buffer.from("x"))).toThrow("cannot be a file of a checkpoint")
    }
    for (const name of ["../c", "..", "", "open.1"]) {
      expect(() => engine.stage(name)).toThrow("cannot be the name of a checkpoint")
    }
    expect([readdirSync(directory), names(), readdirSync(`${rows}/incoming.1`)]).toEqual([before, ["incoming.1"], []])
  }))

it.live("leaves nothing of an unfinished copy after a crash, or once a snapshot has overtaken it", () =>
  Effect.gen(function* () {
    const [from, to, crashed] = [yield* diskAt(), yield* diskAt(), yield* temporaryDirectory]
    yield* filled(from.stores.open()).checkpoint("c")
    copy(from.stores, to.stores, "c", { chunks: 2 })
    cpSync(to.directory, crashed, { recursive: true })
    expect(to.names()).toEqual(["incoming.1"])
    const again = yield* diskAt("existing", crashed)
    expect(again.names()).toEqual([])
    expect([copy(from.stores, again.stores, "c"), again.names()]).toEqual(["complete", ["c"]])
    yield* to.stores.keepOnly(undefined, 1)
    yield* Effect.promise(() => vi.waitFor(() => expect(to.names()).toEqual([])))
  }))

it.live.each([1000, 3000])(
  "gives back the space of removed texts (of %i characters)",
  (length) =>
    Effect.gen(function* () {
      const { disk, engine } = yield* newDisk
      const stores = new Stores(engine)
      const store = filled(stores.open(), length)
      yield* store.checkpoint("a")
      expect(store.reclaim()).toBeUndefined()
      const before = yield* disk.sizeBytes
      keys.forEach((key, at) => at % 10 > 0 && set(store, key))
      yield* store.reclaim() ?? Effect.die("it sees no garbage")
      yield* store.checkpoint("b")
      yield* stores.keepOnly("b")
      expect(yield* disk.sizeBytes).toBeLessThan(before / 5)
      expect(pairsOf(store)).toHaveLength(1000)
    }),
)

it.live("work that was asked for before the store closed may begin afterwards", () =>
  Effect.gen(function* () {
    const stores = new Stores((yield* newDisk).engine)
    const store = filled(stores.open(), 1000)
    keys.forEach((key, at) => at % 10 > 0 && set(store, key))
    const work = [store.reclaim()!, store.checkpoint("a")]
    store.close()
    yield* Effect.all(work)
    expect(pairsOf(stores.open("a"))).toHaveLength(1000)
    expect(() => pairsOf(store)).toThrow("closed")
  }))

it.live("the first store takes the database that a preload has opened", () =>
  Effect.gen(function* () {
    const { engine, names, stores } = yield* diskAt()
    engine.preload()
    yield* Effect.promise(() => vi.waitFor(() => expect(names()).toEqual(["open.1"]), 60_000))
    yield* filled(stores.open()).checkpoint("a")
    expect(names()).toEqual(["a", "open.1"])
    expect(pairsOf(stores.open("a"))).toHaveLength(keys.length)
    expect(pairsOf(stores.open())).toEqual([])
  }))
