/**
 * One disk for several parts of a node.
 *
 * @module
 */
import { Effect } from "effect"
import * as GroupCommit from "../../runtime/GroupCommit.ts"
import { Storage, type StorageService } from "../../storage/Storage.ts"

/**
 * The node's disk, with one sync at a time and none after a failure: a sync that fails for one part may have lost the
 * writes of another. It names each member, because a spread would miss those of a class.
 */
export const sharedDisk: Effect.Effect<StorageService, never, Storage> = Effect.gen(function* () {
  const storage = yield* Storage
  const commit = yield* GroupCommit.make(storage)
  const { deletesCells = false, texts } = storage
  return {
    load: Effect.suspend(() => storage.load),
    write: (writes) => storage.write(writes),
    sync: commit([]),
    deletesCells,
    ...texts && { texts },
  }
})
