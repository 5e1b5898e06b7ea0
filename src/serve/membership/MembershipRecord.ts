/**
 * The record of its cluster that a running node keeps on disk.
 *
 * @module
 */
import { Deferred, Effect, Schema, Semaphore } from "effect"
import { ofText } from "../../model/hash.ts"
import type { Membership } from "../../model/Membership.ts"
import * as Starts from "../../model/Starts.ts"
import type { SqliteDiskService } from "../../storage/sqlite/mod.ts"
import type { StorageError } from "../../storage/Storage.ts"

/** The node has learned that it must never run on its disk again. The data stays as it is. */
export class DiskRetired extends Schema.TaggedError<DiskRetired>()("DiskRetired", { problem: Schema.String }) {
  override get message(): string {
    return `this node must not run on its disk any more: ${this.problem}`
  }
}

/** The record. Peers learn of a change only once it is on the disk. */
export interface MembershipRecord {
  readonly current: () => Membership
  /**
   * Changes the record and syncs it, unless `change` returns the same. One change runs at a time. If the disk fails, so
   * does `failure`.
   */
  readonly update: <A>(
    change: (current: Membership) => Effect.Effect<readonly [Membership, A], StorageError>,
  ) => Effect.Effect<A, StorageError>
  /** Changes the record with a plain function, and syncs it. */
  readonly modify: (change: (current: Membership) => Membership) => Effect.Effect<void>
  /** Stops the node. */
  readonly fail: (error: DiskRetired | StorageError) => Effect.Effect<void>
  readonly failure: Effect.Effect<never, DiskRetired | StorageError>
}

/** Records a new start of the node. `unique` is a text that no other start has. */
export const begin: (
  disk: SqliteDiskService,
  membership: Membership,
  unique: string,
) => Effect.Effect<MembershipRecord, StorageError> = Effect.fnUntraced(function* (disk, membership, unique) {
  let current: Membership = {
    ...membership,
    starts: Starts.begin(membership.starts, (ofText(unique) >>> 0).toString(36)),
  }
  yield* disk.keepMembership(current)
  const one = yield* Semaphore.make(1)
  const failure = yield* Deferred.make<never, DiskRetired | StorageError>()
  const fail = (error: DiskRetired | StorageError) => Effect.asVoid(Deferred.fail(failure, error))
  const update: MembershipRecord["update"] = (change) =>
    one.withPermit(Effect.gen(function* () {
      const [next, result] = yield* change(current)
      if (next !== current) yield* disk.keepMembership(next)
      current = next
      return result
    })).pipe(Effect.tapError(fail))
  return {
    current: () => current,
    update,
    // `update` has already passed the error to `failure`, which stops the node.
    modify: (change) => Effect.ignore(update((current) => Effect.succeed([change(current), undefined]))),
    fail,
    failure: Deferred.await(failure),
  }
})
