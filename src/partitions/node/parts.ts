/**
 * What only a node with actors loads: the service that says what its partition owns, and its tasks.
 *
 * @module
 */
export { pinPartitionKeys } from "../keys/pinning.ts"
export { PartitionsServer } from "../owner.ts"
export { run } from "./leader.ts"
export { localOf } from "./LocalPartition.ts"
