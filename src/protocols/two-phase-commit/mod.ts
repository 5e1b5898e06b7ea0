/**
 * Two-phase commit with presumed abort: its roles, and its layers behind `AtomicCommit`.
 *
 * @module
 */
export * from "./roles.ts"
export * from "./layer.ts"
export { layerReplicated, type ReplicatedOptions } from "./replicatedLayer.ts"
