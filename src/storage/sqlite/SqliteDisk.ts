/**
 * What the program and the operator of a node can do with its disk, beyond the contract of Storage.
 *
 * @module
 */
import { Context, type Effect } from "effect"
import type { Membership } from "../../model/Membership.ts"
import type { StorageError } from "../contract.ts"

/** The disk of a node, beyond the contract of Storage. */
export interface SqliteDiskService {
  /**
   * Whether the disk replaced a lost one and the node has not recovered yet. Then it may have forgotten a promise, and
   * must not vote.
   */
  readonly isReplaced: Effect.Effect<boolean>
  /** Records that the node has recovered and may vote again. Makes all earlier writes durable too. */
  readonly markWhole: Effect.Effect<void, StorageError>
  /** The cluster's members as the disk records them; `undefined` if it has never recorded any. */
  readonly membership: Effect.Effect<Membership | undefined>
  /** Records the members. Makes all earlier writes durable too. */
  readonly keepMembership: (membership: Membership) => Effect.Effect<void, StorageError>
  /** Reads one cell without loading everything; `undefined` if there is no such cell. */
  readonly cell: (name: string) => Effect.Effect<unknown, StorageError>
  /** The size of the files, in bytes. */
  readonly sizeBytes: Effect.Effect<number, StorageError>
}

/** The disk of this node. */
export class SqliteDisk extends Context.Service<SqliteDisk, SqliteDiskService>()("@synod/synod/storage/SqliteDisk") {}
