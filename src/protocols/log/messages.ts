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
import { CheckedJson } from "../../model/CheckedJson.ts"
import { NodeId } from "../../model/NodeId.ts"
import { Attachment } from "../../model/RowStore.ts"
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
export interface Propose {
  readonly _tag: "Propose"
  readonly client: Address
  readonly request: number
  readonly command: Schema.Json
}
export const Propose: Message.Message<Propose> = Message.make("Propose", {
  client: Address,
  request: Schema.Int,
  command: CheckedJson,
})

/** A client of the same node has given up all its requests up to this number. Those that still wait are dropped. */
export interface Withdraw {
  readonly _tag: "Withdraw"
  readonly client: Address
  readonly upTo: number
}
export const Withdraw: Message.Message<Withdraw> = Message.make("Withdraw", { client: Address, upTo: Schema.Int })

/** The failure detector of the same node suspects exactly these members. */
export interface Suspect {
  readonly _tag: "Suspect"
  readonly nodes: ReadonlyArray<NodeId>
}
export const Suspect: Message.Message<Suspect> = Message.make("Suspect", { nodes: Schema.Array(NodeId) })

/** The node is about to stop, or cannot serve. If its replica leads, it hands over to another. */
export interface Resign {
  readonly _tag: "Resign"
  /** The successor that the node would prefer. */
  readonly to?: NodeId
}
export const Resign: Message.Message<Resign> = Message.make("Resign", { to: Schema.optionalKey(NodeId) })

/** The leader of `ballot` has stopped leading. `to` stands for election at once. */
export interface Handover {
  readonly _tag: "Handover"
  readonly ballot: Ballot
  readonly to: NodeId
}
export const Handover: Message.Message<Handover> = Message.make("Handover", { ballot: Ballot, to: NodeId })

/** A client asks for a read index: a slot below which everything stands that was decided when it asked. Passed on and answered like a `Propose`. */
export interface ReadIndex {
  readonly _tag: "ReadIndex"
  readonly client: Address
  readonly request: number
  /** When the client asked, in milliseconds from 0 by the monotonic clock of its process. */
  readonly askedMs: number
}
export const ReadIndex: Message.Message<ReadIndex> = Message.make("ReadIndex", {
  client: Address,
  request: Schema.Int,
  askedMs: Schema.Finite,
})

/** A replica that hears no leader asks the others whether they hear none either, and whether they would vote for it. */
export interface PreVote {
  readonly _tag: "PreVote"
  /** Belongs to this question only. */
  readonly nonce: number
  /** The first slot that the sender lacks: in Multi-Paxos the first that it does not know to be chosen, in an ordered log the end of its log. */
  readonly first: Slot
  /** In an ordered log: the round of the sender's last entry. */
  readonly round?: number
}
export const PreVote: Message.Message<PreVote> = Message.make("PreVote", {
  nonce: Schema.Int,
  first: Slot,
  round: Schema.optionalKey(Schema.Natural),
})

/** The sender hears no leader and would vote for the replica that asked. This binds it to nothing. */
export interface PreVoted {
  readonly _tag: "PreVoted"
  readonly nonce: number
}
export const PreVoted: Message.Message<PreVoted> = Message.make("PreVoted", { nonce: Schema.Int })

/** The leader of `ballot` is alive, and knows that all slots below `chosen` are chosen. */
export interface Heartbeat {
  readonly _tag: "Heartbeat"
  readonly ballot: Ballot
  readonly chosen: Slot
  /** The number of the leader's latest heartbeat by its timer. */
  readonly beat?: number
}
export const Heartbeat: Message.Message<Heartbeat> = Message.make("Heartbeat", { ballot: Ballot, chosen: Slot, beat })

/** A heartbeat that followers answer. The leader of `ballot` asks whether it still leads, also for the reads that wait. */
export interface Confirm {
  readonly _tag: "Confirm"
  readonly ballot: Ballot
  readonly chosen: Slot
  /** The latest round of reads that this heartbeat serves, counted by the leader; -1 before the first. */
  readonly round: number
  /** The number of the leader's latest heartbeat by its timer. */
  readonly beat?: number
}
export const Confirm: Message.Message<Confirm> = Message.make("Confirm", {
  ballot: Ballot,
  chosen: Slot,
  round: Schema.Int,
  beat,
})

/** When the leader asked, the sender had taken part in no later leadership. */
export interface Confirmed {
  readonly _tag: "Confirmed"
  readonly ballot: Ballot
  readonly round: number
  /** From the `Confirm`. */
  readonly beat?: number
}
export const Confirmed: Message.Message<Confirmed> = Message.make("Confirmed", {
  ballot: Ballot,
  round: Schema.Int,
  beat,
})

/** How much of a snapshot a follower has received: the first `length` parts. */
export interface Received {
  readonly image: Image
  readonly length: number
}
export const Received: Schema.Codec<Received, unknown> = Schema.Struct({ image: Image, length: Schema.Natural })

/** A follower asks its leader for the slots from `first` on, and says what it has received of a snapshot. */
export interface CatchUp {
  readonly _tag: "CatchUp"
  readonly first: Slot
  readonly received: Received | null
  /** From the heartbeat that made the follower ask, if one did. */
  readonly beat?: number
}
export const CatchUp: Message.Message<CatchUp> = Message.make("CatchUp", {
  first: Slot,
  received: Schema.NullOr(Received),
  beat,
})

/** A part of the leader's snapshot, counted from 0. */
export interface Part {
  readonly _tag: "Part"
  readonly ballot: Ballot
  readonly image: Image
  readonly index: number
  readonly part: string
}
export const Part: Message.Message<Part> = Message.make("Part", {
  ballot: Ballot,
  image: Image,
  index: Schema.Natural,
  part: Schema.String,
})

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
export interface Placed {
  readonly request: number
  readonly index: number
}
export const Placed: Schema.Codec<Placed, unknown> = Schema.Struct({ request: Schema.Int, index: Schema.Int })

/** To a client: the commands of these requests are decided. */
export interface ProposalsDecided {
  readonly _tag: "ProposalsDecided"
  readonly slot: Slot
  readonly requests: ReadonlyArray<Placed>
}
export const ProposalsDecided: Message.Message<ProposalsDecided> = Message.make("ProposalsDecided", {
  slot: Slot,
  requests: Schema.Array(Placed),
})

/** To a client: the leader stepped down while these requests were in flight. They may be decided or not. */
export interface ProposalsUnresolved {
  readonly _tag: "ProposalsUnresolved"
  readonly requests: ReadonlyArray<number>
}
export const ProposalsUnresolved: Message.Message<ProposalsUnresolved> = Message.make("ProposalsUnresolved", {
  requests: Schema.Array(Schema.Int),
})

/** To a client of the same node: too many proposals wait already, here or for a leader. This one will never be proposed. */
export interface ProposalRefused {
  readonly _tag: "ProposalRefused"
  readonly request: number
  readonly reason: "Overloaded" | "NoLeader"
}
export const ProposalRefused: Message.Message<ProposalRefused> = Message.make("ProposalRefused", {
  request: Schema.Int,
  reason: Schema.Literals(["Overloaded", "NoLeader"]),
})

/** To a client: everything that was decided when it sent these requests is below `slot`, and all slots below it are decided. */
export interface ReadAt {
  readonly _tag: "ReadAt"
  readonly slot: Slot
  readonly requests: ReadonlyArray<number>
}
export const ReadAt: Message.Message<ReadAt> = Message.make("ReadAt", {
  slot: Slot,
  requests: Schema.Array(Schema.Int),
})

/** To a client: too many reads wait already. */
export interface ReadRefused {
  readonly _tag: "ReadRefused"
  readonly request: number
}
export const ReadRefused: Message.Message<ReadRefused> = Message.make("ReadRefused", { request: Schema.Int })
