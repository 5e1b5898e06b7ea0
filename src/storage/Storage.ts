/**
 * The disk of a node: named durable cells and logs.
 *
 * @module
 */
import { Context, Effect, Layer } from "effect"
import type { StorageService } from "./contract.ts"
import * as Memory from "./Memory.ts"

export * from "./contract.ts"

/** The disk of this node. */
export class Storage extends Context.Service<Storage, StorageService>()("@synod/synod/storage/Storage") {
  /**
   * A disk in memory, empty by default. When the layer's scope closes, the node counts as crashed, and its unsynced
   * writes are lost. To restart a node with its synced data, pass the same disk from `makeDisk` again.
   */
  static readonly layerMemory = (disk: Memory.MemoryDisk = Memory.makeDisk()): Layer.Layer<Storage> =>
    Layer.effect(Storage, Effect.acquireRelease(Effect.succeed(disk.storage), () => disk.crash))
}
