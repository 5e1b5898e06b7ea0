/**
 * Raft: a replicated log.
 *
 * @example Change one rule
 * ```ts
 * import { variant } from "@synod/synod/protocols/raft"
 *
 * const eager = variant({ name: "eager-raft", rules: () => ({ wouldVote: () => true }) })
 * ```
 * @module
 */
export * as Election from "./election.ts"
export type { Internal, RaftRules, Rules } from "./election.ts"
export { layer, makeReplica, raft, variant } from "./layer.ts"
export type { Options, Refused } from "../log/layer.ts"
export * from "./state.ts"
