/**
 * A simulated machine's disk as the disk of a server.
 *
 * @module
 */
import { Effect, Layer } from "effect"
import type { Membership } from "../../model/Membership.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { ServerDisk } from "../../serve/disk/ServerDisk.ts"
import { Storage } from "../../storage/mod.ts"
import { SqliteDisk } from "../../storage/sqlite/SqliteDisk.ts"

/** The disk of a node, which is never lost. `memberships` outlives the node's crashes. */
export const layer = (node: NodeId, memberships: Map<NodeId, Membership>): Layer.Layer<ServerDisk, never, Storage> =>
  Layer.effect(
    ServerDisk,
    Effect.map(Storage, (storage) => ({
      format: 0,
      exists: () => Effect.sync(() => memberships.has(node)),
      newId: Effect.succeed(`the disk of ${node}`),
      open: () =>
        Layer.merge(
          Layer.succeed(Storage, storage),
          Layer.succeed(SqliteDisk, {
            isReplaced: Effect.succeed(false),
            markWhole: storage.sync,
            membership: Effect.sync(() => memberships.get(node)),
            keepMembership: (membership) => Effect.map(storage.sync, () => void memberships.set(node, membership)),
            cell: (name) => Effect.map(storage.load, ({ cells }) => cells.get(name)),
            sizeBytes: Effect.succeed(0),
          }),
        ),
    })),
  )
