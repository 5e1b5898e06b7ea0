/**
 * Two-phase commit with presumed abort: its roles, and its layers behind `AtomicCommit`.
 *
 * @example The layer of one node
 * ```ts
 * import { layer, type Options } from "@synod/synod/protocols/two-phase-commit"
 *
 * const commit = ({ coordinator, id, members }: Options) => layer({ id, members, coordinator, timeout: "5 seconds" })
 * ```
 * @module
 */
export * from "./roles.ts"
export * from "./layer.ts"
export { layerReplicated, type ReplicatedOptions } from "./replicatedLayer.ts"
