/**
 * What every action of a replica works with: its rules, and its place in the cluster.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"
import type { Signed } from "../../model/Signed.ts"
import { violated } from "../../role/invariant.ts"
import type { Program } from "../../role/Step.ts"
import type * as Events from "../log/events.ts"
import type * as Clients from "../log/messages.ts"
import type { ReplicaOptions } from "../log/ReplicaOptions.ts"
import type * as M from "./messages.ts"
import { isActive, type State } from "./state.ts"
import type { Begun, Left } from "./statements.ts"

/** The name of a replica's role. */
export const role = "Pbft"

/** What replicas send to each other. */
export type Between =
  | M.Request
  | M.PrePrepare
  | M.Prepare
  | M.Commit
  | M.Checkpoint
  | M.Stable
  | M.ViewChange
  | M.NewView
  | M.FetchBatch
  | M.FetchedBatch
  | M.Status
  | M.Fetch
  | M.Slots
  | M.Manifest
  | M.Parts

/** What a replica gets from its own node. */
export type Local =
  | Clients.Propose
  | Clients.Withdraw
  | Clients.ReadIndex
  | Clients.Compact
  | Clients.Resign
  | M.Checked
  | M.Distrust

/** What a replica tells the client of its node. */
export type Answer = Clients.ProposalsDecided | Clients.ProposalsUnresolved | Clients.ProposalRefused | Clients.ReadAt

/** What a replica reports. */
export type Event =
  | Events.Snapshotted
  | Events.Decided
  | Events.Leading
  | Events.Following
  | Events.Leaderless
  | M.Unchecked
  | M.Suspected
  | M.Caught
  | M.Milestone
  | M.Outvoted
  | M.Reconciled

/** A part of a step. */
export type Action<Result = State> = Program<Result, Between | Answer, "Heartbeat" | "Election", Event>

/** The settings of a replica. */
export interface Settings extends Omit<ReplicaOptions, "readAttached"> {
  /** Whether the service checks commands before a backup votes for them. Default: false. */
  readonly checks?: boolean
}

/** The settings of a replica, and the rules that a variant may change. */
export interface Rules extends Required<Settings> {
  /** A replica signs a checkpoint after this many slots. */
  readonly checkpointInterval: number
  /** The distance between the low and the high watermark: k in the paper. */
  readonly span: number
  /** How many members make a certificate. */
  readonly quorum: (members: number) => number
  /** How many members must suspect a primary before a replica wishes for the next view. */
  readonly joinAt: (members: number) => number
  /** How many members must wish for a later view before a replica leaves its own. */
  readonly leaveAt: (members: number) => number
  /** Whether these statements make a certificate, provided that their signatures are valid. */
  readonly certifies: (votes: ReadonlyArray<Signed>, context: Context) => boolean
  /** The prepared certificates that a replica takes into a view change. */
  readonly brings: (state: State) => Left["prepared"]
  /** Whether a view change counts. Its own signature is valid. */
  readonly isSound: (change: Left, context: Context) => Action<boolean>
  /** How a view must begin, given the view changes of a quorum. */
  readonly plan: (view: number, changes: ReadonlyArray<Left>, context: Context) => Action<Begun>
}

/** Where a step runs. */
export interface Context {
  readonly self: NodeId
  /** The node that sent the message. */
  readonly from: NodeId
  readonly members: ReadonlyArray<NodeId>
  readonly rules: Rules
}

/** The primary of a view. */
export const primaryOf = (view: number, { members }: Pick<Context, "members">): NodeId =>
  members[view % members.length] ?? violated("the cluster has no members")

/** Whether the replica is the primary of a view that has begun. */
export const leads = (state: State, context: Context): boolean =>
  isActive(state) && primaryOf(state.view, context) === context.self

/** The size of a certificate in this cluster. */
export const quorumOf = ({ members, rules }: Context): number => rules.quorum(members.length)

/** The longest election timeout, in heartbeats. */
export const patienceOf = ({ rules }: Context): number => Math.ceil(rules.electionTimeout.maxMs / rules.heartbeatMs)

/** How many slots the primary keeps open, and how many bundles a node sends ahead. Few, so that batches grow under load. */
export const pipelineOf = ({ rules }: Context): number => Math.min(rules.window, 8)
