/**
 * The actions that all protocols for a replicated log share, and the rules in which the protocols differ.
 *
 * @module
 */
import type { Effect } from "effect"
import type { Ballot } from "../../model/Ballot.ts"
import type { Sets } from "../../model/Quorum.ts"
import type { Slot } from "../../model/Slot.ts"
import type { Of } from "../../role/Message.ts"
import type { Program, Step, StepContext } from "../../role/Step.ts"
import type * as Events from "./events.ts"
import * as Messages from "./messages.ts"
import type { ReplicaOptions, WithFiles } from "./settings.ts"
import type { Follower, LogState, PreCandidate } from "./state.ts"

/** The kinds of messages that every replica receives. */
export const received = [
  Messages.Propose,
  Messages.Withdraw,
  Messages.Suspect,
  Messages.Resign,
  Messages.Handover,
  Messages.PreVote,
  Messages.PreVoted,
  Messages.Heartbeat,
  Messages.CatchUp,
  Messages.Part,
  Messages.Compact,
  Messages.ReadIndex,
  Messages.Confirm,
  Messages.Confirmed,
] as const

/** The messages that every replica receives, whatever its protocol. */
export type Common = Of<typeof received>

/** The kinds of answers that clients get. */
export const answers = [
  Messages.ProposalsDecided,
  Messages.ProposalsUnresolved,
  Messages.ProposalRefused,
  Messages.ReadAt,
  Messages.ReadRefused,
] as const

/** The answers that clients get. */
export type Answer = Of<typeof answers>

/** The events that a replica emits. */
export type Event =
  | Events.Decided
  | Events.Leading
  | Events.Following
  | Events.Leaderless
  | Events.Snapshotted
  | Events.SnapshotRefused
  | Events.Served
  | Events.VoteLost
  | Events.VoteRegained

/** A shared action. `Own` are the messages that the protocol sends besides the common ones. */
export type Action<State, Own = never> = Program<
  State,
  Common | Answer | Own,
  "Election" | "Heartbeat" | "Lease",
  Event
>

/** A shared action that only reports slots and snapshots, so that a log without a leader can use it. */
export type Reporting<State> = Program<
  State,
  never,
  never,
  Events.Decided | Events.Snapshotted | Events.SnapshotRefused | Events.Served
>

/**
 * The settings of a replica, and the rules of its protocol. Every shared action gets them.
 *
 * A leadership is named by a `Ballot`: its round, and the node that leads in it. Raft calls the round a term,
 * Viewstamped Replication calls it a view.
 */
export interface LogRules<State extends LogState, Own = unknown> extends ReplicaOptions, WithFiles, Partial<Sets> {
  /**
   * Whether a replica takes an entry only behind one that it shares with the leader. Then a snapshot names the round of the
   * last entry that it covers. False where slots are accepted in any order.
   */
  readonly isOrdered: boolean
  /**
   * Compares a leadership with the latest that this replica takes part in: negative if it is over, 0 if it is the same,
   * positive if it is new.
   */
  readonly compare: (ballot: Ballot, state: State) => number
  /** The leadership of a replica that leads. */
  readonly ballotOf: (state: State, context: StepContext) => Ballot
  /** The state of a replica that takes part in this leadership, and in no earlier one any more. The mode stays. */
  readonly enter: (state: State, ballot: Ballot) => State
  /** `become` of `role/Command.ts`, for this type of state. */
  readonly become: (state: State, mode: Follower | PreCandidate) => Effect.Effect<State, never, Step>
  /** Tells the sender of the message, whose leadership is over, that there is a later one. */
  readonly refuse: (state: State) => Action<State, Own>
  /** Decides what the leader of `ballot` says is chosen, as far as this replica knows that it holds the same. */
  readonly learn: (state: State, ballot: Ballot, chosen: Slot) => Action<State, Own>
  /** Describes the log of this replica when it asks for pre-votes. */
  readonly question: (state: State) => Pick<Messages.PreVote, "first" | "round">
  /** Whether this replica would vote for one with such a log. */
  readonly wouldVote: (state: State, question: Messages.PreVote) => boolean
  /** Stands for election at once. */
  readonly stand: (state: State, context: StepContext) => Action<State, Own>
}

/** The program of a replica's handler. */
export type Handling<State, Sends, Timer = never> = Program<
  State,
  Sends | Answer,
  "Election" | "Heartbeat" | "Lease" | "Rejoin" | Timer,
  Event
>
