/**
 * PBFT: a replicated log whose members may lie.
 *
 * @example Read a claim
 * ```ts
 * import { pbft } from "@synod/synod/protocols/pbft"
 *
 * pbft.nodesThatMayFail(4) // 1
 * ```
 * @module
 */
import type { PbftRules } from "./Action.ts"

export {
  type Action,
  type Answer,
  type Between,
  type Context,
  type Event,
  isProven,
  isQuorum,
  type Local,
  type PbftRules,
  type Settings,
} from "./Action.ts"
export {
  Accepted,
  Asked,
  type Batch,
  Begun,
  type Bundle,
  Caught,
  type Certificate,
  certificateOf,
  Checked,
  Checkpoint,
  Commit,
  type Committed,
  Distrust,
  endOf,
  Fetch,
  FetchBatch,
  FetchedBatch,
  type Image,
  Left,
  Manifest,
  Milestone,
  NewView,
  Outvoted,
  Parts,
  type Placement,
  Prepare,
  Prepared,
  PrePrepare,
  Reached,
  Reconciled,
  Request,
  Slots,
  Stable,
  Status,
  Suspected,
  Unchecked,
  ViewChange,
} from "./messages.ts"
export { type Changes, type Handling, type Pbft, pbft } from "./layer.ts"
export type { Durable, Peer, Proof, Sent, State, Vote } from "./state.ts"

/** @deprecated Use `PbftRules`. */
export type Rules = PbftRules
