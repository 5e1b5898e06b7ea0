/**
 * A replica as code outside its protocol sees it: how it starts on an empty disk, or on a log that others have decided.
 *
 * @module
 */
import type { Schema } from "effect"
import * as Address from "../../model/Address.ts"
import type { Ballot } from "../../model/Ballot.ts"
import * as Log from "../../model/Log.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { Quorums, Sets } from "../../model/Quorum.ts"
import * as Slot from "../../model/Slot.ts"
import type { Text } from "../../model/Text.ts"
import type { Role } from "../../role/Role.ts"
import { runStep } from "../../role/runStep.ts"
import type { Delay, StepContext } from "../../role/Step.ts"
import type { LogRules } from "./Action.ts"
import * as Image from "./Image.ts"
import type { Lease, ReplicaOptions } from "./settings.ts"
import { Follower, type LogState, nothing } from "./state.ts"

/** The state of a replica that can lose its disk. */
export interface Replaceable extends LogState {
  /** False while the replica may have forgotten votes or entries. Durable. */
  readonly whole: boolean
}

/** The role of a replica, with the rules that start it on a log that others have decided. They are those of `LogRules`. */
export interface Engine extends Partial<Sets> {
  readonly role: Role<Replaceable>
  readonly isOrdered: boolean
  /** The quorums that the rules count with. Default: those of the settings. */
  readonly quorums?: Quorums
  /** The lease that the rules hold. Default: that of the settings. */
  readonly lease?: Lease | null
  /** The latest leadership in which the replica takes part. */
  ballotOf(state: Replaceable, context: StepContext): Ballot
  /** The state of a replica that takes part in this leadership. */
  enter(state: Replaceable, ballot: Ballot): Replaceable
}

/** When a replica without a vote asks the others again. Founders start at about the same time, so they ask often. */
export const askAgainAfter = ({ electionTimeout, founds, heartbeatMs }: ReplicaOptions): Delay =>
  founds ? { minMs: heartbeatMs, maxMs: heartbeatMs } : electionTimeout

/** Starts a replica on an empty disk, apart from any node, and tells whether it has a vote at once. */
export const votesAtOnce = ({ role }: Engine, members: ReadonlyArray<NodeId>, node: NodeId): boolean => {
  const self = Address.make(node, role.name)
  const step = { self, members, from: self, outputs: [], randomInt: () => 0, now: () => 0 }
  return runStep(role, role.initial({ self, members }), { _tag: "Start" }, step).whole
}

// ---------------------------------------------------------------------------------------------------------------------
// Makes the first state of a new cluster from the disk of one replica of an old cluster, or from its decided slots.
//
// All new replicas begin with the same state: the snapshot, the log as far as that replica knew it to be decided, and what it had
// voted. A run of the protocol can lead there: all replicas took part in the same leadership, all accepted these
// entries, then all crashed and every message was lost. So the new cluster is safe:
//
// - Every quorum holds the slots below `chosen`, so these slots are chosen.
// - No replica has accepted anything from `chosen` on, and none will in a leadership that is over. So nothing else can have been
//   chosen.
// - No other replica took part: the new cluster has a name of its own, and refuses nodes of other clusters.
//
// The new cluster drops all entries from `chosen` on. Another value may have won there, and clients may have seen
// it; then the log would go on from something that never happened. Without it the new cluster goes on from a state that the
// old one was really in.

/** The state that a replica keeps on its disk, whatever its protocol. */
export interface Kept {
  readonly state: Replaceable
  /** The latest leadership in which the replica takes part. */
  readonly ballot: Ballot
}

/** What a log has decided: a snapshot, which has no parts if it covers no slots, and the commands of each slot after it. */
export interface Decided {
  readonly snapshot: { readonly end: Slot.Slot; readonly parts: ReadonlyArray<string> }
  readonly slots: ReadonlyArray<ReadonlyArray<Schema.Json>>
}

/** The state of a replica that has learned all this from `leader`, in the first leadership of a cluster. It keeps the parts as `texts`. */
export const keeping = (
  { slots, snapshot: { end, parts } }: Decided,
  leader: NodeId,
  texts: ReadonlyArray<Text> = parts,
): Kept => {
  const ballot: Ballot = { round: 1, node: leader }
  const state: Replaceable = {
    ...nothing,
    mode: Follower({ leader: null }),
    whole: true,
    snapshot: Image.of(end, parts),
    parts: Log.fromIterable(texts),
    log: Log.fromIterable(slots.map((commands) => ({ ballot, commands })), end),
    chosen: Slot.advance(end, slots.length),
  }
  return { state, ballot }
}

/** The first state of every replica of the new cluster. */
interface Restored<State> {
  readonly state: State
  /** How many slots were dropped: the old replica had accepted something there, and did not know it to be decided. */
  readonly dropped: number
}

/** The state with which all replicas begin, made from this one. That replica must not have lost its disk itself. */
export const restore = <State extends LogState>(state: State): Restored<State> => {
  const { log, parts, snapshot } = state
  // After a crash `chosen` may be older than the snapshot.
  const chosen = Slot.Slot.make(Math.max(state.chosen, snapshot.end))
  return {
    state: {
      ...state,
      chosen,
      log: Log.truncateFrom(log, chosen),
      incoming: null,
      parts: Log.truncateFrom(parts, Image.endOf(state)),
    },
    dropped: Math.max(0, Log.endIndex(log) - chosen),
  }
}

/**
 * Converts a state to the form that a replica of this protocol keeps, whatever protocol the old cluster ran: as if the
 * leader of `ballot` had proposed every entry, and no other replica had ever led.
 */
export const adopt = <State extends LogState>(
  initial: State,
  { ballot, state: { chosen, log, parts, snapshot } }: Kept,
  { enter, isOrdered }: Pick<LogRules<State>, "enter" | "isOrdered">,
): State => {
  const first = Log.firstIndex(log)
  const entries = Log.slice(log, first, Log.endIndex(log)).map(({ commands }) => ({ ballot, commands }))
  const { checksum, end, length, round: _, ...more } = snapshot
  const state: State = {
    ...initial,
    chosen,
    parts,
    log: Log.fromIterable(entries, first),
    snapshot: length === 0 ? snapshot : { end, length, checksum, ...more, ...isOrdered ? { round: ballot.round } : {} },
  }
  return ballot.round === 0 ? state : enter(state, ballot)
}
