/**
 * The service of partitions as a node runs it: with the means by which the core asks it what the cluster owns.
 *
 * @module
 */
import { Owner } from "../replicated/machine/Ownership.ts"
import type * as ReplicatedService from "../replicated/ReplicatedService.ts"
import { Partitions } from "./contract.ts"
import { PartitionState } from "./machine/PartitionState.ts"
import { LocalPartition } from "./node/LocalPartition.ts"
import { service } from "./service.ts"
import type { State } from "./state.ts"

const owner: Owner = {
  ownershipOf: (state, { surroundings: { partition = 0 }, unchecked }, restoreIndex, last) => {
    const isSame = last instanceof PartitionState && last.state === state && last.restoreIndex === restoreIndex &&
      last.unchecked === unchecked
    // That is the Schema of the service.
    return isSame ? last : new PartitionState(state as State, restoreIndex, partition, unchecked)
  },
  observe: (machine, signals) => new LocalPartition(machine, signals),
}

export const PartitionsServer: ReplicatedService.Any = { ...service, rpcs: Partitions.rpcs.annotate(Owner, owner) }
