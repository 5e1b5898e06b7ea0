/**
 * PBFT: a replicated log whose members may lie.
 *
 * @module
 */
export type { Action, Answer, Between, Context, Event, Local, Rules, Settings } from "./Action.ts"
export type { Batch, Bundle } from "./Batch.ts"
export { isProven, isQuorum } from "./certificates.ts"
export * from "./messages.ts"
export * from "./pbftProtocol.ts"
export type { Durable, Peer, Proof, Sent, State, Vote } from "./state.ts"
export * from "./statements.ts"
