/**
 * Three-phase commit: its role, and its layer behind `AtomicCommit`.
 *
 * @module
 */
export * from "./layer.ts"
export * from "./Site.ts"
