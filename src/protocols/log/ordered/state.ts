/**
 * The messages, the state and the rules that an ordered log adds to those of every log.
 *
 * @module
 */
import { type Effect, Schema } from "effect"
import { Ballot } from "../../../model/Ballot.ts"
import * as Log from "../../../model/Log.ts"
import { NodeId } from "../../../model/NodeId.ts"
import { Slot } from "../../../model/Slot.ts"
import * as Message from "../../../role/Message.ts"
import type { Step, StepContext } from "../../../role/Step.ts"
import type { Action, LogRules } from "../Action.ts"
import { Entry } from "../Entry.ts"
import { Asker, type Follower, leadFields, type LogState, type PreCandidate } from "../state.ts"

/** The leader of `ballot` holds these entries from slot `first` on. It knows that all slots below `chosen` are chosen. */
export const Append = Message.make("Append", {
  ballot: Ballot,
  first: Slot,
  /** The round of the entry before `first`. 0 if the leader does not hold that entry any more. */
  round: Schema.Natural,
  entries: Schema.Array(Entry),
  chosen: Slot,
  /** The end of the leader's log, if the entries stop short of it. Nodes of earlier releases neither send nor read it. */
  end: Schema.optionalKey(Slot),
})
export type Append = typeof Append.Type

/** The sender's log is the same as that of the leader of `ballot` in all slots below `end`. */
export const Appended = Message.make("Appended", { ballot: Ballot, end: Slot })
export type Appended = typeof Appended.Type

const Match = Schema.Struct({
  /** The log is the same as the leader's in all slots below this one. Below `chosen` it is the same in any case. */
  matched: Slot,
  /** Whether the follower has asked for missing entries and none have come yet. */
  asked: Schema.Boolean,
})
/** What a follower knows about the log of its leader. Not durable. */
export type Match = typeof Match.Type

/** The Schema of each part of a `Match`. */
export const matchFields: typeof Match.fields = Match.fields

/**
 * What a replica knows about the log of a leader that it has not followed yet. The rule `enter` must always set it, even if the
 * round stays the same: a candidate that loses an election follows the winner in that round.
 */
export const noMatch: Match = { matched: Slot.make(0), asked: false }

/** What every replica of an ordered log knows. */
export interface OrderedState extends LogState, Match {}

/** The mode of a leader that fills the logs of its followers in order. */
export const Leader = Message.make("Leader", {
  /** From `chosen` to the end of the log. */
  inFlight: Log.schema(Schema.Struct({ askers: Schema.Array(Asker) })),
  /** The slot of its first own entry. */
  from: Slot,
  /** The end of what each member has appended, as far as it has said. In the order of the members. */
  ends: Schema.Array(Slot),
  /** The members that get new entries first: those that held the slot decided last. After a heartbeat, all members. */
  quorum: Schema.Array(NodeId),
  /** Slots below this one were sent before the heartbeat of the probe. */
  overdue: Slot,
  ...leadFields,
})
export type Leader = typeof Leader.Type

/** The state of a leader. */
export type Leading<State extends OrderedState> = State & { readonly mode: Leader }

/** The rules of a protocol that fills logs in order. */
export interface OrderedRules<State extends OrderedState, Own = unknown> extends LogRules<State, Own> {
  readonly isOrdered: true
  readonly become: (state: State, mode: Follower | PreCandidate | Leader) => Effect.Effect<State, never, Step>
}

/** The members that hold a leader's log below `end`. They are a quorum. */
export interface Held {
  readonly end: Slot
  readonly holders: ReadonlyArray<NodeId>
}

/** How a leader replicates. `Own` are the messages that it sends for that. */
export interface Replication<State extends OrderedState, Own = never> {
  /** Sends new entries on their way. Default: to all followers at once. */
  readonly spread: (state: Leading<State>, append: Append, context: StepContext) => Action<void, Own | Append>
  /** Whether the leader may decide what a quorum holds. Default: if the last of it is an entry of its own. */
  readonly commits: (state: Leading<State>, held: Held) => boolean
}

/** The rules that the actions of a leader take. */
export type LeaderRules<State extends OrderedState, Own = unknown> =
  & OrderedRules<State>
  & Partial<Replication<State, Own>>

/** The round of the entry before `slot`, also if only the snapshot covers it. 0 if the replica does not know it. */
export const roundBefore = ({ log, snapshot }: LogState, slot: number): number =>
  Log.get(log, slot - 1)?.ballot.round ?? (slot === snapshot.end ? snapshot.round : undefined) ?? 0

/** How up-to-date a log is: the round of its last entry, and the slot after that (Ongaro and Ousterhout 2014, section 5.4.1). */
export const Extent = Schema.Struct({ round: Schema.Natural, end: Slot })
export type Extent = typeof Extent.Type

/** The extent of an empty log. */
export const emptyExtent: Extent = { round: 0, end: Slot.make(0) }

/** How up-to-date the log of this replica is. */
export const extentOf = (state: LogState): Extent => {
  const end = Slot.make(Log.endIndex(state.log))
  return { round: roundBefore(state, end), end }
}

/** Whether a log is at least as up-to-date as another: its last entry is of a later round, or of the same and no earlier slot. */
export const isAtLeast = (one: Extent, other: Extent): boolean =>
  one.round === other.round ? one.end >= other.end : one.round > other.round

/** @deprecated Use `emptyExtent`. */
export const nothing: Extent = emptyExtent
