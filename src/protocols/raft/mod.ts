/**
 * Raft: a replicated log.
 *
 * @module
 */
export * as Election from "./election.ts"
export type { Internal, Rules } from "./election.ts"
export { layer, type Options, raft, type Refused, variant } from "./layer.ts"
export * from "./state.ts"
export { makeReplica } from "./layer.ts"
