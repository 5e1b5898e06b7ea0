/**
 * Viewstamped Replication: a replicated log.
 *
 * @module
 */
export * from "./layer.ts"
export * from "./messages.ts"
export { makeReplica } from "./Replica.ts"
export * from "./state.ts"
export type { Internal, Own, Rules } from "./viewChange.ts"
