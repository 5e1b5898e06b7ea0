/**
 * PBFT: a replicated log whose members may lie.
 *
 * @module
 */
export type { Action, Context, Rules, Settings } from "./Action.ts"
export type { Batch, Bundle } from "./Batch.ts"
export { isProven, isQuorum } from "./certificates.ts"
export * from "./messages.ts"
export * from "./pbftProtocol.ts"
export type { State } from "./state.ts"
export * from "./statements.ts"
