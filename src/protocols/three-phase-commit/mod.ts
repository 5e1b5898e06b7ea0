/**
 * Three-phase commit: its role, and its layer behind `AtomicCommit`.
 *
 * @example The layer of one node
 * ```ts
 * import { layer } from "@synod/synod/protocols/three-phase-commit"
 * import type { NodeId } from "@synod/synod/role"
 *
 * const commit = (id: NodeId.NodeId, members: Array<NodeId.NodeId>) => layer({ id, members })
 * ```
 * @module
 */
export * from "./layer.ts"
export * from "./Site.ts"
