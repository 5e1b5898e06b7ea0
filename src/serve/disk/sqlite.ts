/**
 * The disk of a deployed node. Once the node has stopped, the disk can be copied.
 *
 * @module
 */
import { statfsSync } from "node:fs"
import { Effect, FileSystem, Layer } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import { Storage } from "../../storage/mod.ts"
import { SqliteStorage } from "../../storage/sqlite/mod.ts"
import { filesOf } from "../../storage/sqlite/files.ts"
import * as Format from "../../storage/sqlite/format.ts"
import * as Tracing from "../observability/tracing.ts"
import * as Results from "./results.ts"
import { checkLocal } from "./local.ts"
import type { ServerDiskService } from "./contract.ts"
import type { Settings } from "../settings/settings.ts"

/**
 * Syncs everything when the node stops, even what it could learn again from the others. So a copy of the disk is
 * complete.
 */
const syncedAtTheEnd = Layer.effect(
  Storage,
  Effect.acquireRelease(
    Storage,
    ({ sync }) =>
      Effect.catch(
        sync,
        ({ message }) =>
          Effect.logWarning(`the last sync failed, so a copy of the disk would lack the latest decisions: ${message}`),
      ),
  ),
)

/** The disk that these settings name. */
export const layer = ({ cluster, directory, disk, node }: Settings) =>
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

/** Keeps disks, and the traces that the settings ask for, in directories. */
export const make: Effect.Effect<ServerDiskService, never, FileSystem.FileSystem> = Effect.map(
  FileSystem.FileSystem,
  (files) => ({
    format: Format.latest,
    exists: ({ directory }) => Effect.orElseSucceed(files.exists(filesOf(directory).database), () => false),
    freeBytes: ({ directory }) => Effect.orElseSucceed(freeBytesIn(directory), () => Infinity),
    newId: Effect.sync(() => crypto.randomUUID()),
    results: ({ directory }) => Results.open(directory),
    open: (settings) =>
      layer(settings).pipe(
        Layer.tap(() => warnIfSpaceIsUnknown(settings)),
        Layer.provideMerge(Tracing.layer(settings)),
        Layer.provide(Layer.effectDiscard(checkLocal(settings))),
        Layer.provide(Layer.succeed(FileSystem.FileSystem, files)),
      ),
  }),
)
