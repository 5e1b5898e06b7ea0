/**
 * PBFT: a replicated log whose members may lie.
 *
 * @module
 */
export type { Action, Answer, Between, Context, Event, Local, PbftRules as Rules, Settings } from "./Action.ts"
export type { Batch, Bundle } from "./messages.ts"
export { isProven, isQuorum } from "./Action.ts"
export {
  Caught,
  Checked,
  Checkpoint,
  Commit,
  type Committed,
  Distrust,
  Fetch,
  FetchBatch,
  FetchedBatch,
  Manifest,
  Milestone,
  NewView,
  Outvoted,
  Parts,
  Prepare,
  PrePrepare,
  Reconciled,
  Request,
  Slots,
  Stable,
  Status,
  Suspected,
  Unchecked,
  ViewChange,
} from "./messages.ts"
export * from "./pbftProtocol.ts"
export type { Durable, Peer, Proof, Sent, State, Vote } from "./state.ts"
export * from "./statements.ts"
