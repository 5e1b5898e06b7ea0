/**
 * Viewstamped Replication: a replicated log.
 *
 * @example The log of one node
 * ```ts
 * import { layer } from "@synod/synod/protocols/viewstamped"
 * import type { NodeId } from "@synod/synod/role"
 *
 * const log = (id: NodeId.NodeId, members: Array<NodeId.NodeId>) => layer({ id, members })
 * ```
 * @module
 */
import type { ViewstampedRules } from "./viewChange.ts"

export { layer, makeReplica, variant, viewstamped } from "./layer.ts"
export type { Options, Refused } from "../log/layer.ts"
export * from "./state.ts"
export type { Internal, Own, ViewstampedRules } from "./viewChange.ts"

/** @deprecated Use `ViewstampedRules`. */
export type Rules = ViewstampedRules
