/**
 * What a server needs from the place where it keeps its data.
 *
 * @module
 */
import type { Effect, Layer, Scope } from "effect"
import type { ResultLog } from "../../replicated/machine/commands/results.ts"
import type { Storage } from "../../storage/mod.ts"
import type { SqliteDisk } from "../../storage/sqlite/SqliteDisk.ts"
import type { Settings } from "../settings/settings.ts"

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
}
