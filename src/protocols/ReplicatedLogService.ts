/**
 * The interface of every protocol for a replicated log, and its errors.
 *
 * @module
 */
import { type Effect, type Option, Schema, type Stream } from "effect"
import type { NodeId } from "../model/NodeId.ts"
import type { Attachment } from "../model/RowStore.ts"
import { Slot } from "../model/Slot.ts"
import type { NodeFailed } from "../runtime/Node.ts"

/** There was no answer in time. The log may contain the command, now or later. */
export class ProposalTimeout extends Schema.TaggedError<ProposalTimeout>()("ProposalTimeout", {}) {
  override get message(): string {
    return "no decision on the command became known in time, but there may still be one: look for the command in the log"
  }
}

/** The leader stepped down while it worked on the command. The log may contain the command, now or later. */
export class LeaderChanged extends Schema.TaggedError<LeaderChanged>()("LeaderChanged", {}) {
  override get message(): string {
    return "the leader changed while the command was in progress; it may still be decided: look for it in the log"
  }
}

/** This node knows no leader, and too many commands are already waiting for one. The command will not be in the log. */
export class NoLeader extends Schema.TaggedError<NoLeader>()("NoLeader", {}) {
  override get message(): string {
    return "there is no leader, and too many commands are waiting for one; this command was not proposed: try again later"
  }
}

/** Too many commands are already waiting. The command will not be in the log. */
export class Overloaded extends Schema.TaggedError<Overloaded>()("Overloaded", {}) {
  override get message(): string {
    return "too many commands are waiting; this one was not proposed: try again later, or propose fewer at once"
  }
}

/** The command is longer than a message may be. It will not be in the log. */
export class CommandTooLong extends Schema.TaggedError<CommandTooLong>()("CommandTooLong", {
  length: Schema.Int,
  maxLength: Schema.Int,
}) {
  override get message(): string {
    return `the command's length is ${this.length}, but a message holds ${this.maxLength}; it was not proposed: split it, or raise the limit on all members`
  }
}

/** A decided command is not of the expected type. Another program, or another version, writes to this log. */
export class ForeignCommand extends Schema.TaggedError<ForeignCommand>()("ForeignCommand", {
  slot: Slot,
  index: Schema.Int,
  problem: Schema.String,
}) {
  override get message(): string {
    return `the command at slot ${this.slot}, index ${this.index} has another type; use one type per log, and read it with the version that wrote it: ${this.problem}`
  }
}

/** On this node, the slots before `first` have been compacted. Read the snapshot instead. */
export class Compacted extends Schema.TaggedError<Compacted>()("Compacted", { first: Slot }) {
  override get message(): string {
    return `the slots before ${this.first} have been compacted here: start from the snapshot, which replaces them`
  }
}

/** No leader confirmed in time that it still leads. Nothing was read, and nothing has changed. */
export class NotConfirmed extends Schema.TaggedError<NotConfirmed>()("NotConfirmed", {}) {
  override get message(): string {
    return "no leader confirmed in time that it still leads: try again, or use a stale read"
  }
}

/** The state of the log on one node, for its operator. */
export interface LogStatus {
  readonly leader: Option.Option<NodeId>
  /** The leader's ballot, term or view, as the protocol formats it. */
  readonly reign: string
  /** This node knows the decided commands of the slots [first, decided). */
  readonly first: Slot
  readonly decided: Slot
  /** The end of the latest snapshot, or 0 without one. */
  readonly snapshotEnd: Slot
  /** Whether this node may vote. False while it recovers from a lost disk. */
  readonly votes: boolean
}

/** Why a command may not be in the log. */
export type ProposeError = ProposalTimeout | LeaderChanged | NoLeader | Overloaded | CommandTooLong

/** The position of a command. A slot may hold several commands; `index` counts them from 0. */
export interface Position {
  readonly slot: Slot
  readonly index: number
}

/** A decided command. */
export interface Decided<out A> extends Position {
  readonly command: A
}

/** A decided slot with its commands in order. It may have none. */
export interface DecidedSlot<out A> {
  readonly slot: Slot
  readonly commands: ReadonlyArray<A>
}

/** Receives a decided slot. Return true to get the next one at once, or false to get it in a later turn. */
export type Take = (decided: DecidedSlot<Schema.Json>) => boolean

/** The result of all commands in the slots below `end`. It replaces these slots. */
export interface Snapshot {
  readonly end: Slot
  /**
   * The content, in one or more parts. Only the service that wrote them reads them. A log may read each part from its disk
   * when it is used, so read the parts while the node runs.
   */
  readonly parts: ReadonlyArray<string>
  /** A checkpoint on this node's disk that belongs to it. Other nodes get its parts after those above, as ordinary ones. */
  readonly attachment?: Attachment | undefined
}

/** A snapshot that is still being written. Its parts go to the disk as they come, so its text is never in memory as a whole. */
export interface SnapshotDraft {
  /** Adds the next part, from the second on. Let the node do its other work after every few parts. */
  readonly add: (part: string) => void
  /** Returns the snapshot for `compact`. The first part comes last, so that it can describe the others. */
  readonly finish: (first: string, attachment?: Attachment) => Snapshot
}

/** How a snapshot replaces the slots below its end. */
export interface CompactOptions {
  /** Drops them all, so that every node that lacks one gets the snapshot. Default: the last few stay for followers that lag. */
  readonly dropsAll?: boolean
}

/** A replicated log whose commands have one type. */
export interface TypedReplicatedLog<A, E = never> {
  /**
   * Adds a command to the log and returns its position. On an unreliable network, the log may contain it more than
   * once. If that matters, give each command an id, and apply each id only once. A command that is not JSON is a defect
   * and is not proposed.
   */
  readonly propose: (command: A) => Effect.Effect<Position, ProposeError>
  /**
   * Streams the decided commands from a slot on, in log order, without gaps or duplicates, and then new ones as they
   * are decided. Every node delivers the same sequence, though perhaps at different times. Fails when the node does,
   * and with `Compacted` if a snapshot has replaced the next slot.
   */
  readonly decided: (from: Slot) => Stream.Stream<Decided<A>, NodeFailed | Compacted | E>
  /** Like `decided`, but slot by slot. It includes slots without commands, so the reader knows how far it has come. */
  readonly decidedSlots: (from: Slot) => Stream.Stream<DecidedSlot<A>, NodeFailed | Compacted | E>
  /**
   * Returns a slot for a linearizable read. Every command that anybody knew to be decided before this call is below it,
   * so a state that has applied all slots below it is current. A quorum confirms the slot; the log does not grow.
   */
  readonly readIndex: Effect.Effect<Slot, NotConfirmed>
  /** The latest snapshot on this node, made here or received from another node. */
  readonly snapshot: Effect.Effect<Option.Option<Snapshot>>
  /**
   * Stores a snapshot of decided slots. It is durable on return. The node may then drop the slots below its end, and
   * sends the snapshot to nodes that lag behind. A snapshot that does not go beyond the latest one changes nothing.
   * While another node copies the last snapshot, this waits for it, so a reader should fork it.
   */
  readonly compact: (snapshot: Snapshot, options?: CompactOptions) => Effect.Effect<void, NodeFailed>
  /** Begins a snapshot of the slots below `end`, which may be too long for memory. A log without a disk need not have it. */
  readonly draft?: (end: Slot) => SnapshotDraft
  readonly status: Effect.Effect<LogStatus>
  /** The current leader, as far as this node knows. */
  readonly leader: Effect.Effect<Option.Option<NodeId>>
  /**
   * The current leader, and then each change. If changes follow quickly, only the last is delivered. Fails when the
   * node does.
   */
  readonly leaderChanges: Stream.Stream<Option.Option<NodeId>, NodeFailed>
  /**
   * Hands leadership to another node, if this node leads. Call it before a node stops, so that the others need not wait
   * for a timeout. Returns when another node leads, or after 0.3 seconds. Commands in progress fail with
   * `LeaderChanged`.
   */
  readonly resign: Effect.Effect<void>
}

/**
 * Checks a command of a leader that may lie, before this node votes for it. Fail with the reason to refuse it: the node
 * then asks for another leader. The check may wait, and read the clock. Slots are checked one after the other.
 *
 * A command that a quorum has already voted for is not checked again. With a check, only the leader takes proposals,
 * because a follower could otherwise make it propose what the others refuse.
 */
export type CommandCheck = (command: Schema.Json) => Effect.Effect<void, string>

/** A quorum has signed another snapshot of the slots below `end` than this member has made. */
export interface Dissent {
  readonly end: Slot
  readonly quorum: ReadonlyArray<NodeId>
  /** The difference in words, with the cure. */
  readonly warning: string
}

/** What a service needs from a log whose members may lie. */
export interface Byzantine {
  /** How many members may lie. Believe what one more than this say alike. */
  readonly faulty: number
  /**
   * Asks for another leader, for example because this one does not order a client's request. The leader is replaced once
   * more than `faulty` members ask. Without a leader, it does nothing.
   */
  readonly suspect: (reason: string) => Effect.Effect<void>
  /**
   * Whether to make a snapshot of the slots below `end`, if one is wanted for about every `length` units of log. Ask
   * after each applied slot. All members get the same answer for the same length. The length is rounded up to a power of
   * two, and a slot that is due for one length is due for all shorter ones. So members that differ a little still meet.
   *
   * The log drops slots only once a quorum has made the same snapshot, part for part.
   */
  readonly isSnapshotDue: (end: Slot, length: number) => boolean
  /**
   * How this member's snapshot differs from that of a quorum, until it has the same one again. It does not stop for that,
   * because another version of a service may write the same state in other words.
   */
  readonly dissent: () => Dissent | undefined
}

/** The interface of every protocol for a replicated log. */
export interface ReplicatedLogService extends TypedReplicatedLog<Schema.Json> {
  /**
   * Passes the slots of `decidedSlots` to `take`, each in the turn after it is decided, until interrupted. Fails as
   * `decidedSlots` does. An exception from `take` is a defect. Unlike a stream, it does not suspend between slots,
   * which would cost more than applying most of them.
   */
  readonly follow: (from: Slot, take: Take) => Effect.Effect<never, NodeFailed | Compacted>
  /** Like `resign`, with the member that should lead next. A protocol that cannot choose its leader takes any. */
  readonly handOver?: (to: NodeId) => Effect.Effect<void>
  /**
   * Tells a leader that waits for every member to go on without this one, which must then stop. Returns when a new
   * leadership begins, or after 0.3 seconds.
   */
  readonly leave?: Effect.Effect<void>
  /** Set if `propose` returns before the command is safe, so that a fail-over may lose it. Replicated services refuse such a log. */
  readonly acksEarly?: boolean
  /** Set if every member proposes. There is never a leader then, and `resign` does nothing. */
  readonly allPropose?: boolean
  /** Set if the log tolerates Byzantine members. */
  readonly byzantine?: Byzantine
}
