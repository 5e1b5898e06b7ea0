/**
 * Viewstamped Replication: a replicated log.
 *
 * @module
 */
export { layer, type Options, type Refused, variant, viewstamped } from "./layer.ts"
export * from "./state.ts"
export { makeReplica } from "./layer.ts"

export type { Internal, Own, Rules } from "./viewChange.ts"
