/**
 * Paxos Commit: its roles, and its layer behind `AtomicCommit`.
 *
 * @example Commit although one node fails
 * ```ts
 * import { layer } from "@synod/synod/protocols/paxos-commit"
 * import type { NodeId } from "@synod/synod/role"
 *
 * const commit = (id: NodeId.NodeId, members: Array<NodeId.NodeId>) => layer({ id, members, faults: 1 })
 * ```
 * @module
 */
export * from "./roles.ts"
export * from "./layer.ts"
