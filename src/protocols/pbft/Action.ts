/**
 * What every action of a replica works with: its rules, its place in the cluster, its peers, and certificates.
 *
 * @module
 */
import { Array as Arr } from "effect"
import { violated } from "../../internal/invariant.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as Signed from "../../model/Signed.ts"
import { emit, reply } from "../../role/Command.ts"
import { verify } from "../../role/signing.ts"
import type { Program } from "../../role/Step.ts"
import { maxServedLength } from "../limits.ts"
import type * as Events from "../log/events.ts"
import type * as Clients from "../log/messages.ts"
import type { ReplicaOptions } from "../log/settings.ts"
import type * as M from "./messages.ts"
import { type Begun, Caught, type Certificate, type Left, type Placement } from "./messages.ts"
import { isActive, type Peer, type State } from "./state.ts"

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
export interface PbftRules extends Required<Settings> {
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
  readonly certifies: (votes: ReadonlyArray<Signed.Signed>, context: Context) => boolean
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
  readonly rules: PbftRules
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
export const timeoutBeatsOf = ({ rules }: Context): number => Math.ceil(rules.electionTimeout.maxMs / rules.heartbeatMs)

/** How many slots the primary keeps open, and how many bundles a node sends ahead. Few, so that batches grow under load. */
export const pipelineOf = ({ rules }: Context): number => Math.min(rules.window, 8)

// ---------------------------------------------------------------------------------------------------------------------
// Limits the work that one member can cause.

/** What the replica knows of a member. */
export const peerOf = ({ peers }: State, node: NodeId, { members }: Context): Peer =>
  peers[members.indexOf(node)] ?? violated(`${node} is not a member`)

/** The state with news about the sender. */
export const noted = (state: State, context: Context, news: Partial<Peer>): State => ({
  ...state,
  peers: state.peers.with(context.members.indexOf(context.from), { ...peerOf(state, context.from, context), ...news }),
})

/** Ignores the sender for an election timeout. A forgery costs nothing to send, and much to check. */
export function* caught(state: State, context: Context, what: string): Action {
  yield* emit(Caught({ node: context.from, what }))
  return noted(state, context, { muted: timeoutBeatsOf(context) })
}

/** The length that every answer counts for, besides its content. */
const overhead = 4096

/** Whether the sender may get another answer before the next heartbeat. */
export const mayServe = (state: State, context: Context): boolean =>
  peerOf(state, context.from, context).served < maxServedLength

/** Answers the sender, and charges it for this length. */
export function* serve(state: State, context: Context, answer: Between, length = 0): Action {
  yield* reply(answer)
  return noted(state, context, { served: peerOf(state, context.from, context).served + overhead + length })
}

/** The state after a heartbeat: every member may get answers again. */
export const refreshed = (state: State, context: Context): State => ({
  ...state,
  peers: state.peers.map((peer) => ({
    ...peer,
    silence: Math.min(peer.silence + 1, timeoutBeatsOf(context)),
    served: 0,
    muted: Math.max(0, peer.muted - 1),
  })),
})

/** The other members whose status has come within an election timeout. Only they get repeated messages. */
export const reachableOf = (state: State, context: Context): ReadonlyArray<NodeId> =>
  context.members.filter((node) =>
    node !== context.self && peerOf(state, node, context).silence < timeoutBeatsOf(context)
  )

// ---------------------------------------------------------------------------------------------------------------------
// Counts signed statements, and checks certificates.

/** Whether two statements say the same. */
export const areSame = (one: Signed.Statement, other: Signed.Statement): boolean =>
  Signed.textOf(one) === Signed.textOf(other)

/** Whether these come from a quorum of different members. */
export const isQuorum = (votes: ReadonlyArray<Signed.Signed>, context: Context): boolean =>
  votes.length >= quorumOf(context) &&
  context.members.filter((member) => votes.some(({ signer }) => signer === member)).length === votes.length

/** Whether a quorum of different members says the same. */
export const certifies = (votes: ReadonlyArray<Signed.Signed>, context: Context): boolean =>
  isQuorum(votes, context) && new Set(votes.map(({ statement }) => Signed.textOf(statement))).size === 1

/** Whether a certificate from another node proves its statement. */
export function* isProven(certificate: Certificate<Signed.Statement>, context: Context): Action<boolean> {
  if (!context.rules.certifies(certificate, context)) return false
  for (const vote of certificate) if (!(yield* verify(vote))) return false
  return true
}

/** A certificate out of checked votes that agree, if there are enough. */
export const certify = <A extends Signed.Statement>(
  votes: ReadonlyArray<Signed.Signed<A>>,
  context: Context,
): Certificate<A> | undefined => {
  const quorum = votes.slice(0, quorumOf(context))
  return quorum.length === quorumOf(context) && Arr.isReadonlyArrayNonEmpty(quorum) ? quorum : undefined
}

/** Whether both name the same batch in the same slot and view. */
export const isAlike = (one: Placement, other: Placement): boolean =>
  one.slot === other.slot && one.view === other.view && one.digest === other.digest

/** Orders statements by their signers, so that a state does not depend on the order in which they arrived. */
export const bySigner = (one: Signed.Signed, other: Signed.Signed): number =>
  one.signer === other.signer ? 0 : one.signer < other.signer ? -1 : 1

type Placed = Signed.Signed<Signed.Statement & Placement>

const isRival = (one: Placed, other: Placed): boolean =>
  one.signer === other.signer && one.statement.slot === other.statement.slot

/** Whether a tally lacks this vote, and has no later one of the same member for the slot. */
export const isNews = (tally: ReadonlyArray<Placed>, vote: Placed): boolean =>
  !tally.some((known) => isRival(known, vote) && known.statement.view >= vote.statement.view)

/** The tally with this vote. It holds one vote per member and slot, so no member can make it grow. */
export const tallied = <A extends Placed>(tally: ReadonlyArray<A>, vote: A): ReadonlyArray<A> =>
  [...tally.filter((known) => !isRival(known, vote)), vote]
    .sort((one, other) => one.statement.slot - other.statement.slot || bySigner(one, other))
