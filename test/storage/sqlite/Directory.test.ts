import { chmodSync, copyFileSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import process from "node:process"
import { describe, expect, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { DatabaseSync } from "node:sqlite"
import * as Membership from "../../../src/model/Membership.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Storage } from "../../../src/storage/mod.ts"
import { readBackup } from "../../../src/storage/sqlite/backup.ts"
import type { Options } from "../../../src/storage/sqlite/Directory.ts"
import { execute } from "../../../src/storage/sqlite/format.ts"
import { type DirectoryRefused, SqliteDisk, SqliteStorage } from "../../../src/storage/sqlite/mod.ts"
import { applyAll, change, set } from "../model.ts"
import { alter, copyFiles, opening, optionsFor, syncEach, temporaryDirectory, using } from "./fixture.ts"

/** The error that refuses the directory. */
const refusal = (options: Options): Effect.Effect<DirectoryRefused> =>
  Effect.flip(Effect.scoped(Effect.provide(Storage, SqliteStorage.layer(options)))).pipe(
    Effect.catch(() => Effect.die(new Error("the directory was not refused"))),
  )

const contents = (options: Options) =>
  Effect.flatMap(Storage, ({ load }) => load).pipe(Effect.provide(SqliteStorage.layer(options)))

const write = (directory: string) => (opened: Parameters<typeof syncEach>[0]) =>
  syncEach(opened, [[set("directory", directory)]])

describe("SqliteStorage: the owner of a directory", () => {
  it.effect("refuses the directory of another node or cluster, and names its owner", () =>
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      using(optionsFor(directory, "new"), write(directory))
      const ofNode = yield* refusal({ ...optionsFor(directory), node: NodeId.make("b") })
      expect(ofNode.reason).toBe("NotOurs")
      expect(ofNode.message).toContain(`it belongs to node "a" of cluster "test", not to node "b" of cluster "test"`)
      const ofCluster = yield* refusal({ ...optionsFor(directory), cluster: "other" })
      expect(ofCluster.reason).toBe("NotOurs")
      expect((yield* contents(optionsFor(directory))).cells).toEqual(new Map([["directory", directory]]))
    }))

  it.effect("refuses a directory while another process uses it, and names the process", () =>
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      using(optionsFor(directory, "new"), () => undefined)
      const error = using(optionsFor(directory), () => Effect.runSync(refusal(optionsFor(directory))))
      expect(error.reason).toBe("InUse")
      expect(error.message).toContain(`process ${process.pid} uses it; end that process`)
      expect((yield* contents(optionsFor(directory))).cells.size).toBe(0)
    }))

  it.effect("refuses a directory while a node of the first release uses it, which locks other files", () =>
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      using(optionsFor(directory, "new"), write(directory))
      rmSync(`${directory}/lock.db`)
      writeFileSync(`${directory}/lock`, "4711\n")
      const db = new DatabaseSync(`${directory}/synod.db`)
      db.exec("PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; CREATE TABLE cells (name)")
      try {
        const { message, reason } = yield* refusal(optionsFor(directory))
        expect({ message, reason }).toEqual({
          reason: "InUse",
          message: expect.stringContaining("process 4711 uses it; end that process"),
        })
        expect(yield* Effect.flip(readBackup(directory))).toMatchObject({ reason: "InUse" })
      } finally {
        db.close()
      }
      expect((yield* contents(optionsFor(directory))).cells).toEqual(new Map([["directory", directory]]))
    }))

  it.effect("a killed process does not leave the directory locked", () =>
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      // The file with the name of the dead process is still there, but the lock ended with the process.
      using(optionsFor(`${directory}/life`, "new"), () => copyFiles(`${directory}/life`, `${directory}/left`))
      expect(readFileSync(`${directory}/left/lock`, "utf8")).toBe(`${process.pid}\n`)
      expect((yield* contents(optionsFor(`${directory}/left`))).cells.size).toBe(0)
    }))
})

describe("SqliteStorage: first start, restart, and a lost disk", () => {
  it.effect("creates a directory only on request, so that a node without its disk does not start as a new one", () =>
    Effect.gen(function* () {
      const root = yield* temporaryDirectory
      expect((yield* refusal(optionsFor(`${root}/none`))).reason).toBe("Empty")
      const empty = yield* refusal(optionsFor(root))
      expect(empty.reason).toBe("Empty")
      expect(empty.message).toContain(`If the node has never run, start it as "new" (synod serve --disk new)`)
      expect(empty.message).toContain(`start the node as "replaced" (--disk replaced)`)
      expect((yield* contents(optionsFor(root, "new"))).cells.size).toBe(0)
      expect((yield* contents(optionsFor(root))).cells.size).toBe(0)
    }))

  it.effect("creates a directory that only its owner can read", () =>
    Effect.gen(function* () {
      const directory = `${yield* temporaryDirectory}/a`
      using(optionsFor(directory, "new"), () => undefined)
      expect((statSync(directory).mode ?? 0) & 0o777).toBe(0o700)
    }))

  it.effect("in an existing directory too, only the owner can read the files; the directory keeps its mode", () =>
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      const modes = () =>
        new Map(
          readdirSync(directory).map((name) => [
            name,
            (statSync(`${directory}/${name}`).mode ?? 0) & 0o777,
          ]),
        )
      const all = new Map(["lock", "lock.db", "synced", "synod.db", "journal-0000000001"].map((name) => [name, 0o600]))
      chmodSync(directory, 0o755)
      using(optionsFor(directory, "new"), (opened) => {
        write(directory)(opened)
        expect(modes()).toEqual(all)
      })
      // As earlier versions made them.
      for (const name of modes().keys()) chmodSync(`${directory}/${name}`, 0o644)
      using(optionsFor(directory), (opened) => {
        write(directory)(opened)
        expect(modes()).toEqual(all)
      })
      expect((statSync(directory).mode ?? 0) & 0o777).toBe(0o755)
    }))

  it.effect.each(["new", "replaced"] as const)(
    "refuses a directory with data as a %s one",
    (start) =>
      Effect.gen(function* () {
        const directory = yield* temporaryDirectory
        using(optionsFor(directory, "new"), write(directory))
        expect((yield* refusal(optionsFor(directory, start))).reason).toBe("NotEmpty")
        expect((yield* contents(optionsFor(directory))).cells.size).toBe(1)
      }),
  )

  it.effect("says how to start as replaced after a start as new by mistake", () =>
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      using(optionsFor(directory, "new"), () => {})
      expect((yield* refusal(optionsFor(directory, "replaced"))).problem).toMatch(
        /"new" by mistake.*move the directory away/,
      )
    }))

  it.effect.each(["lock", "unfinished.db", "journal-0000000001", "synced"])(
    "starts again if creating the directory was interrupted after the file %s",
    (last) =>
      Effect.gen(function* () {
        const [root, made] = [yield* temporaryDirectory, yield* temporaryDirectory]
        using(optionsFor(made, "new"), () => undefined)
        const names = ["lock", "unfinished.db", "journal-0000000001", "synced"]
        for (const name of names.slice(0, names.indexOf(last) + 1)) {
          copyFileSync(`${made}/${name === "unfinished.db" ? "synod.db" : name}`, `${root}/${name}`)
        }
        expect((yield* refusal(optionsFor(root))).reason).toBe("Empty")
        expect((yield* contents(optionsFor(root, "new"))).cells.size).toBe(0)
      }),
  )

  it.effect("remembers that it replaced a lost disk, even after crashes, until the node has recovered", () =>
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      const isReplaced = (start?: Options["start"]) =>
        Effect.flatMap(SqliteDisk, (disk) => disk.isReplaced).pipe(
          Effect.provide(SqliteStorage.layer(optionsFor(directory, start))),
        )
      expect(yield* isReplaced("replaced")).toBe(true)
      using(optionsFor(directory), write(directory))
      expect(yield* isReplaced()).toBe(true)
      yield* Effect.scoped(Effect.gen(function* () {
        const { disk, storage } = yield* opening(optionsFor(directory))
        storage.write([set("learnt", 1)])
        yield* disk.markWhole
        copyFiles(directory, `${directory}/crashed`)
      }))
      expect(using(optionsFor(`${directory}/crashed`), ({ disk }) => Effect.runSync(disk.isReplaced))).toBe(false)
      expect((yield* contents(optionsFor(directory))).cells.get("learnt")).toBe(1)
    }))

  it.effect("a new disk does not count as replaced", () =>
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      expect(using(optionsFor(directory, "new"), ({ disk }) => Effect.runSync(disk.isReplaced))).toBe(false)
    }))
})

describe("SqliteStorage: the members of the cluster", () => {
  it.effect("are those that were recorded last, after restarts and other writes", () =>
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      const [first, second] = ["first", "second"].map((id) => Membership.make([NodeId.make("a")], id))
      if (first === undefined || second === undefined) return expect.fail("two were made")
      using(optionsFor(directory, "new"), ({ disk, storage }) => {
        expect(Effect.runSync(disk.membership)).toBeUndefined()
        storage.write([set("promised", 1)])
        Effect.runSync(disk.keepMembership(first))
      })
      using(optionsFor(directory), (opened) => {
        expect(Effect.runSync(opened.disk.membership)).toEqual(first)
        syncEach(opened, [[change("log", 0, 1, { 0: "x" })], [set("later", "text")], [set("count", 7)]])
        Effect.runSync(opened.disk.keepMembership(second))
      })
      using(optionsFor(directory), ({ disk, records }) => {
        expect(Effect.runSync(disk.membership)).toEqual(second)
        expect(records.load()).toEqual(applyAll([
          set("promised", 1),
          change("log", 0, 1, { 0: "x" }),
          set("later", "text"),
          set("count", 7),
        ]))
      })
    }))

  it.effect("can be stored beside cells, each of which can be read alone", () =>
    Effect.gen(function* () {
      using(optionsFor(yield* temporaryDirectory, "new"), (opened) => {
        const cell = (name: string) => Effect.runSync(Effect.result(opened.disk.cell(name)))
        syncEach(opened, [[set("text", "x"), change("log", 0, 0, {})], [
          set("count", 7),
          change("log", 0, 1, { 0: 1 }),
        ]])
        expect(["text", "count", "none"].map(cell)).toMatchObject([{ success: "x" }, { success: 7 }, {
          success: undefined,
        }])
        alter(opened.files.directory, '"x"', '"y"')
        expect(cell("text")).toMatchObject({
          failure: { problem: expect.stringContaining(`"journal-0000000001" is damaged`) },
        })
      })
    }))
})

describe("SqliteStorage: versions of the format", () => {
  it.effect("refuses a newer version, and changes nothing", () =>
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      using(optionsFor(directory, "new"), ({ files }) => execute(files.database, "PRAGMA user_version = 8"))
      const error = yield* refusal(optionsFor(directory))
      expect(error.reason).toBe("TooNew")
      expect(error.message).toContain(
        "its format is version 8, and this program knows versions up to 7; run the newer program",
      )
    }))
})

describe("SqliteStorage: unusable directories", () => {
  it.effect("refuses a path that is not a directory", () =>
    Effect.gen(function* () {
      const root = yield* temporaryDirectory
      writeFileSync(`${root}/file`, "")
      expect((yield* refusal(optionsFor(`${root}/file`, "new"))).reason).toBe("Unusable")
      expect((yield* refusal(optionsFor(`${root}/file/below`))).reason).toBe("Unusable")
    }))

  it.effect("refuses an SQLite database of another program", () =>
    Effect.gen(function* () {
      const root = yield* temporaryDirectory
      using(optionsFor(root, "new"), () => undefined)
      rmSync(`${root}/synod.db`)
      const db = new DatabaseSync(`${root}/synod.db`)
      db.exec("CREATE TABLE theirs (x)")
      db.close()
      const error = yield* refusal(optionsFor(root))
      expect(error.reason).toBe("Damaged")
      expect(error.message).toContain(`"synod.db" is not a database of a Synod node`)
    }))
})

describe("SqliteStorage: a failure", () => {
  it.live("of a sync is final: no later sync succeeds, and acknowledged writes stay (with a full disk)", () =>
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      yield* Effect.scoped(Effect.gen(function* () {
        const { records: { segments }, storage } = yield* opening(optionsFor(directory, "new"))
        storage.write([set("first", 1)])
        yield* storage.sync
        const { append } = segments
        segments.append = () => {
          throw new Error("No space left on device (os error 28)")
        }
        storage.write([set("too much", "x".repeat(100_000))])
        const failed = yield* Effect.exit(storage.sync)
        expect(String(failed)).toContain("make room on the disk and start the node again")
        segments.append = append
        storage.write([set("later", 1)])
        expect(yield* Effect.exit(storage.sync)).toEqual(failed)
        expect(yield* Effect.exit(storage.load)).toEqual(failed)
      }))
      expect((yield* contents(optionsFor(directory))).cells).toEqual(new Map([["first", 1]]))
    }))

  it.live("to record the count of syncs fails the sync", () =>
    Effect.gen(function* () {
      const { marker, storage } = yield* opening(optionsFor(yield* temporaryDirectory, "new"))
      const write = marker.write
      marker.write = () => {
        throw new Error("No space left on device (os error 28)")
      }
      storage.write([set("first", 1)])
      expect(Exit.isFailure(yield* Effect.exit(storage.sync))).toBe(true)
      marker.write = write
      expect(Exit.isFailure(yield* Effect.exit(storage.sync))).toBe(true)
    }))

  it.live("to read is reported as damage, and is final too", () =>
    Effect.gen(function* () {
      const opened = yield* opening(optionsFor(yield* temporaryDirectory, "new"))
      syncEach(opened, [[set("promised", 1)]])
      alter(opened.files.directory, "\t1", "\t2")
      expect(String(yield* Effect.exit(opened.storage.load))).toContain(`"journal-0000000001" is damaged`)
      opened.storage.write([set("later", 1)])
      expect(Exit.isFailure(yield* Effect.exit(opened.storage.sync))).toBe(true)
    }))
})
