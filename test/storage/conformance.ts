/** The guarantees that every disk must keep. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Schema, type Scope } from "effect"
import type { StorageError, StorageService, Write } from "../../src/storage/mod.ts"
import { applyAll, change, Happening, set, writeOf } from "./model.ts"

/** A disk that survives its node. */
export interface Disk {
  /** Starts a node on the disk, and returns the node's storage. */
  readonly open: Effect.Effect<StorageService, StorageError, Scope.Scope>
  /** Crashes the node. */
  readonly crash: Effect.Effect<void>
}

/**
 * The history of a log and three cells. At its end, the log only grows. A node may crash between any two of these
 * writes.
 */
const life: ReadonlyArray<Write | "sync"> = [
  set("promised", { round: 1, node: "a" }),
  "sync",
  change("log", 0, 3, { 0: "a", 1: "b", 2: "c" }),
  set("promised", { round: 2, node: "b" }),
  "sync",
  change("log", 0, 4, { 3: "d" }),
  change("log", 0, 4, { 1: "B" }),
  "sync",
  change("log", 0, 2, {}),
  set("accepted", null),
  "sync",
  change("log", 1, 4, { 2: "x", 3: "y" }),
  set("promised", { round: 3, node: "a" }),
  set("promised", { round: 4, node: "a" }),
  "sync",
  change("log", 9, 10, { 9: "z" }),
  "sync",
  change("log", 2, 2, {}),
  "sync",
  change("log", 2, 4, { 2: "m", 3: "n" }),
  set("chosen", 3),
  "sync",
  change("log", 2, 5, { 4: "o" }),
  set("chosen", 4),
  "sync",
]

/** Changes of a log, each with the first index and the entries that it leaves. */
const changes: ReadonlyArray<readonly [what: string, write: Write, after: readonly [number, ReadonlyArray<string>]]> = [
  ["appends", change("log", 5, 9, { 8: "D" }), [5, ["a", "b", "c", "D"]]],
  ["overwrites", change("log", 5, 8, { 6: "B" }), [5, ["a", "B", "c"]]],
  ["truncates", change("log", 5, 6, {}), [5, ["a"]]],
  ["drops a prefix", change("log", 7, 8, {}), [7, ["c"]]],
  ["drops all", change("log", 8, 8, {}), [8, []]],
  ["truncates to nothing", change("log", 5, 5, {}), [5, []]],
  ["drops a prefix, overwrites and appends", change("log", 6, 9, { 7: "C", 8: "D" }), [6, ["b", "C", "D"]]],
  ["drops a prefix and truncates", change("log", 6, 7, {}), [6, ["b"]]],
  ["begins again after its end, as after a snapshot", change("log", 20, 21, { 20: "s" }), [20, ["s"]]],
  ["begins again before its start", change("log", 1, 2, { 1: "s" }), [1, ["s"]]],
  ["grows at its start, and keeps its entries", change("log", 3, 8, { 3: "y", 4: "z" }), [3, [
    "y",
    "z",
    "a",
    "b",
    "c",
  ]]],
]

/** Ordinary values and names, and difficult ones. */
const values = [null, true, 0, -1.5, 2 ** 53 - 1, "", "ü\u0000\n'\"", [], {}, [{ a: [null] }], {
  _tag: "x",
  "": { "'": 1 },
}]
const names = ["a", "A", "", "a/b", "a.b/c", "ü'\"\n%_", "__proto__"]

/** Checks a disk. `make` creates a new one for each test. */
export const conformance = (name: string, make: Effect.Effect<Disk, StorageError, Scope.Scope>): void => {
  describe(`Storage: ${name}`, () => {
    it.effect("is empty at first, and a sync without writes changes nothing", () =>
      Effect.gen(function* () {
        const storage = yield* Effect.flatMap(make, ({ open }) => open)
        expect(yield* storage.load).toEqual({ cells: new Map(), logs: new Map() })
        yield* storage.sync
        expect(yield* storage.load).toEqual({ cells: new Map(), logs: new Map() })
      }))

    it.effect.each(Array.from(life.keys(), (k) => k + 1))(
      "after a crash at step %d, it holds exactly the synced writes",
      (count) =>
        Effect.gen(function* () {
          const disk = yield* make
          const storage = yield* disk.open
          for (const step of life.slice(0, count)) {
            yield* step === "sync" ? storage.sync : Effect.sync(() => storage.write([step]))
          }
          yield* disk.crash
          const synced = life.slice(0, life.lastIndexOf("sync", count - 1) + 1).filter((step) => step !== "sync")
          expect(yield* Effect.flatMap(disk.open, ({ load }) => load)).toEqual(applyAll(synced))
        }),
    )

    it.effect("applies writes in order, whether they come together or one by one", () =>
      Effect.gen(function* () {
        const storage = yield* Effect.flatMap(make, ({ open }) => open)
        storage.write([set("a", 1), set("b", 1), set("a", 2)])
        storage.write([])
        storage.write([set("b", 2)])
        storage.write([set("b", 3)])
        yield* storage.sync
        expect((yield* storage.load).cells).toEqual(new Map([["a", 2], ["b", 3]]))
      }))

    it.effect("says that it deletes cells, and deletes one that is set to `undefined`, whether or not it exists", () =>
      Effect.gen(function* () {
        const disk = yield* make
        const storage = yield* disk.open
        expect(storage.deletesCells).toBe(true)
        for (
          const writes of [
            [set("gone", 1), set("back", 1), change("log", 0, 1, { 0: "a" })],
            [set("beside a log", 1), change("log", 0, 2, { 1: "b" })],
            [set("beside a log", undefined), change("log", 0, 3, { 2: "c" })],
            [set("gone", undefined), set("back", undefined), set("back", null), set("never there", undefined)],
          ]
        ) yield* Effect.andThen(Effect.sync(() => storage.write(writes)), storage.sync)
        yield* disk.crash
        expect([...(yield* Effect.flatMap(disk.open, ({ load }) => load)).cells]).toEqual([["back", null]])
      }))

    it.effect("does not load unsynced writes, on which a restarted role could rely", () =>
      Effect.gen(function* () {
        const storage = yield* Effect.flatMap(make, ({ open }) => open)
        storage.write([set("a", 1)])
        expect((yield* storage.load).cells).toEqual(new Map())
      }))

    it.effect.each(changes)("a log $0", ([, write, [firstIndex, entries]]) =>
      Effect.gen(function* () {
        const disk = yield* make
        const storage = yield* disk.open
        storage.write([change("log", 5, 8, { 5: "a", 6: "b", 7: "c" })])
        yield* storage.sync
        storage.write([write])
        yield* storage.sync
        yield* disk.crash
        const { logs } = yield* Effect.flatMap(disk.open, ({ load }) => load)
        expect(logs.get("log")).toEqual({ firstIndex, entries })
      }))

    it.effect("returns every JSON value, and distinguishes all names", () =>
      Effect.gen(function* () {
        const disk = yield* make
        const storage = yield* disk.open
        const writes = names.flatMap((
          name,
        ) => [set(name, { name, values }), change(name, 0, values.length, { ...values })])
        storage.write(writes)
        yield* storage.sync
        yield* disk.crash
        expect(yield* Effect.flatMap(disk.open, ({ load }) => load)).toEqual(applyAll(writes))
      }))

    it.effect.prop(
      "after any history of writes, syncs and crashes, it holds the synced writes, in order",
      [Schema.Array(Happening).check(Schema.isMinLength(8), Schema.isMaxLength(32))],
      ([history]) =>
        Effect.gen(function* () {
          const disk = yield* make
          let storage = yield* disk.open
          let synced: ReadonlyArray<Write> = []
          let written: ReadonlyArray<Write> = []
          for (const happening of [...history, { _tag: "Crash" } as const]) {
            switch (happening._tag) {
              case "Sync":
                yield* storage.sync
                synced = written
                break
              case "Crash":
                yield* disk.crash
                storage = yield* disk.open
                written = synced
                expect(yield* storage.load).toEqual(applyAll(synced))
                break
              default: {
                const write = writeOf(happening, written)
                storage.write([write])
                written = [...written, write]
              }
            }
          }
        }),
      { arbitrary: { runs: 100, size: 1000 } },
    )
  })
}
