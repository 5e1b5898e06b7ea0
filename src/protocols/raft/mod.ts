/**
 * Raft: a replicated log.
 *
 * @module
 */
export * as Election from "./election.ts"
export type { Internal, Rules } from "./election.ts"
export * from "./layer.ts"
export * from "./messages.ts"
export { makeReplica } from "./Replica.ts"
export * from "./state.ts"
