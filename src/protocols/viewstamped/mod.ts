/**
 * Viewstamped Replication: a replicated log.
 *
 * @module
 */
import type { ViewstampedRules } from "./viewChange.ts"

export { layer, makeReplica, variant, viewstamped } from "./layer.ts"
export type { Options, Refused } from "../log/layer.ts"
export * from "./state.ts"
export type { Internal, Own, ViewstampedRules } from "./viewChange.ts"

/** @deprecated Use `ViewstampedRules`. */
export type Rules = ViewstampedRules
