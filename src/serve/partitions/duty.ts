/**
 * What the tasks of a partition's leader share.
 *
 * @module
 */
import { Effect } from "effect"
import type { Partition } from "../../model/Partition.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { ClientPartitions } from "../../replicated/client/ReplicatedClientService.ts"
import type { LocalPartition } from "../../replicated/replica/LocalPartition.ts"
import type { Partitions } from "../../services/partitions/contract.ts"

export interface Duty {
  readonly local: LocalPartition
  readonly partitions: ClientPartitions
  /** Calls the service of this partition. */
  readonly own: Effect.Success<typeof Partitions.client>
}

/** Makes a typed client of one partition. */
export const clientAt = <A>(
  { partitions }: Duty,
  partition: Partition,
  make: Effect.Effect<A, never, ReplicatedClient>,
): Effect.Effect<A> => Effect.provideServiceEffect(make, ReplicatedClient, partitions.at(partition))
