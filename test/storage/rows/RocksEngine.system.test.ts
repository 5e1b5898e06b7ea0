import { existsSync, readFileSync, renameSync, rmSync, truncateSync, writeFileSync } from "node:fs"
import { dirname } from "node:path"
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import type { RowStore } from "../../../src/model/RowStore.ts"
import { checkFiles } from "../../../src/storage/rows/checkFiles.ts"
import { Stores } from "../../../src/storage/rows/Store.ts"
import { filesOf, rowsIn } from "../../../src/storage/sqlite/files.ts"
import { make } from "../../../src/storage/sqlite/serve.ts"
import { optionsFor, temporaryDirectory } from "../sqlite/fixture.ts"
import { conformance, pairsOf, set } from "./conformance.ts"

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
