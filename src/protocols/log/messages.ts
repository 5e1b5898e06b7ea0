/**
 * The messages of every replicated log: what clients ask and are answered, and what replicas tell each other about
 * leaders, reads and snapshots.
 *
 * The ballot in a message names a leadership: the round, and the node that leads in it.
 *
 * @module
 */
import { Schema } from "effect"
import { Address } from "../../model/Address.ts"
import { Ballot } from "../../model/Ballot.ts"
import { CheckedJson } from "../../model/Json.ts"
import { NodeId } from "../../model/NodeId.ts"
import { Attachment, Offer } from "../../model/RowStore.ts"
import { Slot } from "../../model/Slot.ts"
import * as Text from "../../model/Text.ts"
import * as Message from "../../role/Message.ts"
import { Image } from "./Image.ts"

/** The number of a heartbeat. Nodes of earlier releases neither send nor return it. */
const beat = Schema.optionalKey(Schema.Natural)

/**
 * A client proposes a command for the log. A follower passes the message on to its leader as it is; the replica that knows
 * the outcome answers `client`. `request` tells the client's requests apart; replicas do not compare it.
 */
export const Propose = Message.make("Propose", { client: Address, request: Schema.Int, command: CheckedJson })
export type Propose = typeof Propose.Type

/** A client of the same node has given up all its requests up to this number. Those that still wait are dropped. */
export const Withdraw = Message.make("Withdraw", { client: Address, upTo: Schema.Int })
export type Withdraw = typeof Withdraw.Type

/** The failure detector of the same node suspects exactly these members. */
export const Suspect = Message.make("Suspect", { nodes: Schema.Array(NodeId) })
export type Suspect = typeof Suspect.Type

/** The node is about to stop, or cannot serve. If its replica leads, it hands over to another. */
export const Resign = Message.make("Resign", {
  /** The successor that the node would prefer. */
  to: Schema.optionalKey(NodeId),
  /** Set if the node does not lead, and stops. A leader that waits for every member should go on without it. */
  leaves: Schema.optionalKey(Schema.Boolean),
})
export type Resign = typeof Resign.Type

/** The leader of `ballot` has stopped leading. `to` stands for election at once. */
export const Handover = Message.make("Handover", { ballot: Ballot, to: NodeId })
export type Handover = typeof Handover.Type

/** A client asks for a read index: a slot below which everything stands that was decided when it asked. Passed on and answered like a `Propose`. */
export const ReadIndex = Message.make("ReadIndex", {
  client: Address,
  request: Schema.Int,
  /** When the client asked, in milliseconds from 0 by the monotonic clock of its process. */
  askedMs: Schema.Finite,
})
export type ReadIndex = typeof ReadIndex.Type

/** A replica that hears no leader asks the others whether they hear none either, and whether they would vote for it. */
export const PreVote = Message.make("PreVote", {
  /** Belongs to this question only. */
  nonce: Schema.Int,
  /** The first slot that the sender lacks: in Multi-Paxos the first that it does not know to be chosen, in an ordered log the end of its log. */
  first: Slot,
  /** In an ordered log: the round of the sender's last entry. */
  round: Schema.optionalKey(Schema.Natural),
})
export type PreVote = typeof PreVote.Type

/** The sender hears no leader and would vote for the replica that asked. This binds it to nothing. */
export const PreVoted = Message.make("PreVoted", { nonce: Schema.Int })
export type PreVoted = typeof PreVoted.Type

/** The leader of `ballot` is alive, and knows that all slots below `chosen` are chosen. */
export const Heartbeat = Message.make("Heartbeat", {
  ballot: Ballot,
  chosen: Slot,
  /** The number of the leader's latest heartbeat by its timer. */
  beat,
})
export type Heartbeat = typeof Heartbeat.Type

/** A heartbeat that followers answer. The leader of `ballot` asks whether it still leads, also for the reads that wait. */
export const Confirm = Message.make("Confirm", {
  ballot: Ballot,
  chosen: Slot,
  /** The latest round of reads that this heartbeat serves, counted by the leader; -1 before the first. */
  round: Schema.Int,
  /** The number of the leader's latest heartbeat by its timer. */
  beat,
})
export type Confirm = typeof Confirm.Type

/** When the leader asked, the sender had taken part in no later leadership. */
export const Confirmed = Message.make("Confirmed", {
  ballot: Ballot,
  round: Schema.Int,
  /** From the `Confirm`. */
  beat,
  /** For how long the sender now votes for nobody else. Absent if it has no lease, or runs an earlier release. */
  leaseMs: Schema.optionalKey(Schema.Finite),
})
export type Confirmed = typeof Confirmed.Type

/** How much of a snapshot a follower has received: the first `length` parts. */
export const Received = Schema.Struct({
  image: Image,
  length: Schema.Natural,
  /** Set if it wants the files of the checkpoint in place of the other parts: the position of the next chunk. */
  position: Schema.optionalKey(Schema.Natural),
})
export type Received = typeof Received.Type

/** A follower asks its leader for the slots from `first` on, and says what it has received of a snapshot. */
export const CatchUp = Message.make("CatchUp", {
  first: Slot,
  received: Schema.NullOr(Received),
  /** From the heartbeat that made the follower ask, if one did. */
  beat,
})
export type CatchUp = typeof CatchUp.Type

/** A part of the leader's snapshot, counted from 0. `Parts` in transfer.ts explains the offer. */
export const Part = Message.make("Part", {
  ballot: Ballot,
  image: Image,
  index: Schema.Natural,
  part: Schema.String,
  offer: Schema.optionalKey(Offer),
})
export type Part = typeof Part.Type

/** The service of this node hands in a snapshot of all slots below `end`, which are decided. */
export interface Compact {
  readonly _tag: "Compact"
  readonly end: Slot
  readonly parts: ReadonlyArray<Text.Text>
  /** Only this many parts are written for now, so that no sync takes long. A message without it makes the switch. */
  readonly upTo?: number
  /** The checksum of all parts, if the sender has it. */
  readonly checksum?: number
  /** Keeps none of the slots below `end`, as if `keep` were 0. */
  readonly dropsAll?: boolean
  readonly attachment?: Attachment
}
export const Compact: Message.Message<Compact> = Message.make("Compact", {
  end: Slot,
  parts: Schema.NonEmptyArray(Text.schema),
  upTo: Schema.optionalKey(Schema.Natural),
  checksum: Schema.optionalKey(Schema.Int),
  dropsAll: Schema.optionalKey(Schema.Boolean),
  attachment: Schema.optionalKey(Attachment),
})

/** A client's request, and the place of its command in the slot, counted from 0. */
export const Placed = Schema.Struct({ request: Schema.Int, index: Schema.Int })
export type Placed = typeof Placed.Type

/** To a client: the commands of these requests are decided. */
export const ProposalsDecided = Message.make("ProposalsDecided", { slot: Slot, requests: Schema.Array(Placed) })
export type ProposalsDecided = typeof ProposalsDecided.Type

/** To a client: the leader stepped down while these requests were in flight. They may be decided or not. */
export const ProposalsUnresolved = Message.make("ProposalsUnresolved", { requests: Schema.Array(Schema.Int) })
export type ProposalsUnresolved = typeof ProposalsUnresolved.Type

/** To a client of the same node: too many proposals wait already, here or for a leader. This one will never be proposed. */
export const ProposalRefused = Message.make("ProposalRefused", {
  request: Schema.Int,
  reason: Schema.Literals(["Overloaded", "NoLeader"]),
})
export type ProposalRefused = typeof ProposalRefused.Type

/** To a client: everything that was decided when it sent these requests is below `slot`, and all slots below it are decided. */
export const ReadAt = Message.make("ReadAt", { slot: Slot, requests: Schema.Array(Schema.Int) })
export type ReadAt = typeof ReadAt.Type

/** To a client: too many reads wait already. */
export const ReadRefused = Message.make("ReadRefused", { request: Schema.Int })
export type ReadRefused = typeof ReadRefused.Type
