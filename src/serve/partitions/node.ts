/**
 * What only a node with actors loads: the service that says what its partition owns, and its tasks.
 *
 * @module
 */
export { pinPartitionKeys } from "../../services/partitions/pinning.ts"
export { PartitionsServer } from "../../services/partitions/service.ts"
export { run } from "./leader.ts"
