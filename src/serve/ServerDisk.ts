/**
 * Where a server keeps its data: the contract, and the files of a deployed node.
 *
 * @module
 */
import {
  closeSync,
  existsSync,
  fdatasyncSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  statfsSync,
  writeFileSync,
} from "node:fs"
import { dirname, join, resolve } from "node:path"
import { crc32 } from "node:zlib"
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { Context, Effect, FileSystem, Layer, Option, Result, Schema, type Scope } from "effect"
import { fileMode } from "../internal/files.ts"
import { lazy } from "../internal/lazy.ts"
import { messageOf } from "../internal/messageOf.ts"
import { BatchResult, type ResultLog } from "../replicated/machine/commands/results.ts"
import type { CrashNotes } from "../replicated/replica/turns/Crashes.ts"
import { Storage } from "../storage/mod.ts"
import { filesOf, syncNames } from "../storage/sqlite/files.ts"
import * as Format from "../storage/sqlite/format.ts"
import { SqliteStorage } from "../storage/sqlite/mod.ts"
import type { SqliteDisk } from "../storage/sqlite/serve.ts"
import { openCrashNotes } from "./crashNotes.ts"
import { InvalidSetting } from "./settings/load.ts"
import type { Settings } from "./settings/settings.ts"

/**
 * Opens the disk that a node's settings name.
 *
 * @internal
 */
export interface ServerDiskService {
  /** The format of the disks that it writes. */
  readonly format: number
  readonly exists: (settings: Settings) => Effect.Effect<boolean>
  /** How much more the disk's file system takes; `Infinity` if that is unknown. */
  readonly freeBytes: (settings: Settings) => Effect.Effect<number>
  /** Draws an id that no other disk has. */
  readonly newId: Effect.Effect<string>
  /** Opens the disk, or creates it if the setting `disk` says so. */
  readonly open: (settings: Settings) => Layer.Layer<Storage | SqliteDisk, Error>
  /** Opens the record of results on a disk that is open. A simulated one has none. */
  readonly results: (settings: Settings) => Effect.Effect<ResultLog | undefined, never, Scope.Scope>
  /** Opens the notes of runs on a disk that is open. A simulated one has none. */
  readonly crashNotes?: (settings: Settings) => Effect.Effect<CrashNotes | undefined, never, Scope.Scope>
}

// ---------------------------------------------------------------------------------------------------------------------
// Keeps disks off network file systems, whose locks and syncs do not keep a node's promises.

/** Linux lists a device, a path and a type on each line, later mounts last (proc(5)). Other systems lack this file. */
const mounts = "/proc/self/mounts"

/** The type of the file system that a real path lies on, if it is NFS or SMB. */
const networkTypeAt = (path: string, table: string): string | undefined => {
  const unescaped = (text: string) => text.replace(/\\([0-7]{3})/g, (_, code) => String.fromCharCode(parseInt(code, 8)))
  const holding = Array.from(table.matchAll(/^\S+ (\S+) (\S+)/gm))
    .map(([, at = "", type = ""]) => ({ at: unescaped(at), type }))
    .filter(({ at }) => `${path}/`.startsWith(at.endsWith("/") ? at : `${at}/`))
  const type = holding.toSorted((one, other) => one.at.length - other.at.length).at(-1)?.type
  return type !== undefined && /^(nfs4?|cifs|smb3)$/.test(type) ? type : undefined
}

/** The real path of a directory, or of its nearest parent that exists. */
const realPathOf = (path: string): Effect.Effect<string, never, FileSystem.FileSystem> =>
  Effect.catch(
    Effect.flatMap(FileSystem.FileSystem, ({ realPath }) => realPath(path)),
    () => dirname(path) === path ? Effect.succeed(path) : realPathOf(dirname(path)),
  )

/** Refuses to create a disk on a network file system. An existing disk opens, with a warning. */
export const checkLocal = Effect.fnUntraced(function* ({ directory, disk }: Pick<Settings, "directory" | "disk">) {
  const { readFileString } = yield* FileSystem.FileSystem
  const table = yield* Effect.orElseSucceed(readFileString(mounts), () => "")
  const type = networkTypeAt(yield* realPathOf(resolve(directory)), table)
  if (type === undefined) return
  const problem =
    `"${directory}" is on a network file system (${type}), which can lose acknowledged writes: use a local disk`
  yield* disk === "existing" ? Effect.logWarning(problem) : new InvalidSetting({ setting: "directory", problem })
})

// ---------------------------------------------------------------------------------------------------------------------
// The file in which a node keeps the digests of the commands that it has run since its last snapshot, one line per batch.
//
// It is written before any answer leaves, and synced whenever a client or a peer is about to count on it.

const decodeResult = Schema.decodeOption(Schema.fromJsonString(BatchResult))

const keyOf = (slot: number, seed: number): string => `${slot} ${seed}`

/** Each line begins with its line break, so one that a crash has cut off spoils no other. */
const lineOf = (result: BatchResult): string => {
  const fields = JSON.stringify(result).slice(0, -1)
  return `\n${fields},"crc":${crc32(fields)}}`
}

/** A damaged line would blame a service, so it counts as lost. Lines of older versions have no checksum. */
const isIntact = (line: string): boolean => {
  const [, fields, crc] = /^(.*),"crc":(.*)}$/s.exec(line) ?? []
  return fields === undefined || crc === `${crc32(fields)}`
}

class ResultFile implements ResultLog {
  readonly path: string
  private readonly results = new Map<string, BatchResult>()
  private file: number | undefined
  /** An earlier run may have left lines that are not synced. */
  private isSynced = false
  private isNameSynced = false

  constructor(path: string) {
    this.path = path
    for (const line of existsSync(path) ? readFileSync(path, "utf8").split("\n").filter(isIntact) : []) {
      Option.map(decodeResult(line), (result) => this.results.set(keyOf(result.slot, result.seed), result))
    }
  }

  find(slot: number, seed: number): BatchResult | undefined {
    return this.results.get(keyOf(slot, seed))
  }

  add(result: BatchResult): void {
    this.results.set(keyOf(result.slot, result.seed), result)
    writeFileSync(this.file ??= openSync(this.path, "a", fileMode), lineOf(result))
    this.isSynced = false
  }

  sync(): void {
    if (this.isSynced || this.results.size === 0) return
    fdatasyncSync(this.file ??= openSync(this.path, "a", fileMode))
    if (!this.isNameSynced) syncNames(dirname(this.path))
    this.isSynced = this.isNameSynced = true
  }

  dropBefore(end: number): void {
    const { path, results, results: { size } } = this
    for (const [key, { slot }] of results) if (slot < end) results.delete(key)
    if (results.size === size) return
    this.close()
    if (results.size === 0) return rmSync(path, { force: true })
    this.file = openSync(`${path}.new`, "w", fileMode)
    writeFileSync(this.file, Array.from(results.values(), lineOf).join(""))
    fdatasyncSync(this.file)
    renameSync(`${path}.new`, path)
    this.close()
  }

  close(): void {
    if (this.file !== undefined) closeSync(this.file)
    this.file = undefined
    this.isNameSynced = false
  }
}

/** Opens the file in a node's directory. It exists only while there is something in it. */
const openResults = (directory: string): Effect.Effect<ResultLog, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => new ResultFile(join(directory, "results"))),
    (file) => Effect.sync(() => file.close()),
  )

// ---------------------------------------------------------------------------------------------------------------------
// The disk of a deployed node. Once the node has stopped, the disk can be copied.

const warnOfLastSync = ({ message }: Error) =>
  Effect.logWarning(`the last sync failed, so a copy of the disk would lack the latest decisions: ${message}`)

/**
 * Syncs everything when the node stops, even what it could learn again from the others. So a copy of the disk is
 * complete.
 */
const syncedAtTheEnd = Layer.effect(
  Storage,
  Effect.acquireRelease(Storage, ({ sync }) => Effect.catch(sync, warnOfLastSync)),
)

/** The disk that these settings name. */
export const sqliteLayer = ({ cluster, directory, disk, node }: Settings) =>
  Layer.provideMerge(syncedAtTheEnd, SqliteStorage.layer({ directory, cluster, node, start: disk }))

/** Deno may lack the permission to ask, and some file systems have no size. */
const freeBytesIn = (directory: string): Effect.Effect<number, string> =>
  Effect.map(
    Effect.try({ try: () => statfsSync(directory), catch: messageOf }),
    ({ bavail, blocks, bsize }) => blocks === 0 ? Infinity : bavail * bsize,
  )

const warnIfSpaceIsUnknown = ({ directory }: Settings): Effect.Effect<unknown> =>
  Effect.catch(
    freeBytesIn(directory),
    (problem) =>
      Effect.logWarning(`this node cannot see its free disk space, so it will stop when that runs out: ${problem}`),
  )

const Tracing = lazy<typeof import("./observability/tracing.ts")>(() =>
  import("./observability/tracing.ts" satisfies string)
)

const tracingOf = (settings: Settings, base: string) =>
  Option.match(settings.traceDirectory, {
    onNone: () => Layer.empty,
    onSome: (directory) => Layer.unwrap(Effect.map(Tracing, ({ layer }) => layer(settings, resolve(base, directory)))),
  })

/** Keeps disks, and the traces that the settings ask for, in directories. */
const makeSqlite: Effect.Effect<ServerDiskService, never, FileSystem.FileSystem> = Effect.map(
  FileSystem.FileSystem,
  (files) => {
    // A job may change the working directory. If that was deleted, only absolute paths work, and they need none.
    const base = Result.getOrElse(Result.try(() => resolve()), () => ".")
    const pathOf = ({ directory }: Pick<Settings, "directory">) => resolve(base, directory)
    return {
      format: Format.latest,
      exists: (settings) => Effect.orElseSucceed(files.exists(filesOf(pathOf(settings)).database), () => false),
      freeBytes: (settings) => Effect.orElseSucceed(freeBytesIn(pathOf(settings)), () => Infinity),
      newId: Effect.sync(() => crypto.randomUUID()),
      results: (settings) => openResults(pathOf(settings)),
      crashNotes: (settings) => openCrashNotes(pathOf(settings)),
      open: (settings) =>
        sqliteLayer({ ...settings, directory: pathOf(settings) }).pipe(
          Layer.tap(() => warnIfSpaceIsUnknown(settings)),
          Layer.provideMerge(tracingOf(settings, base)),
          Layer.provide(Layer.effectDiscard(checkLocal(settings))),
          Layer.provide(Layer.succeed(FileSystem.FileSystem, files)),
        ),
    }
  },
)

/** Where a server keeps its data. Only Synod's own layers implement it. */
export class ServerDisk extends Context.Service<ServerDisk, ServerDiskService>()("@synod/synod/serve/ServerDisk") {
  /** Files in the directory that the settings name. */
  static readonly layerSqlite: Layer.Layer<ServerDisk> = Layer.provide(
    Layer.effect(ServerDisk, makeSqlite),
    NodeFileSystem.layer,
  )
}
