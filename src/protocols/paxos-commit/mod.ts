/**
 * Paxos Commit: its roles, and its layer behind `AtomicCommit`.
 *
 * @module
 */
export * from "./roles.ts"
export * from "./layer.ts"
