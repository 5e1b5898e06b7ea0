/**
 * Two-phase commit with presumed abort: its roles, and its layers behind `AtomicCommit`.
 *
 * @module
 */
export * from "./Coordinator.ts"
export * from "./layer.ts"
export * from "./Participant.ts"
export { layerReplicated, type ReplicatedOptions } from "./replicatedLayer.ts"
