/**
 * The events of a replica, for the layer above, for traces and for properties.
 *
 * @module
 */
import { Schema } from "effect"
import { Ballot } from "../../model/Ballot.ts"
import { CheckedJson } from "../../model/CheckedJson.ts"
import { NodeId } from "../../model/NodeId.ts"
import { Attachment } from "../../model/RowStore.ts"
import { Slot } from "../../model/Slot.ts"
import * as Message from "../../role/Message.ts"
import { Received } from "./messages.ts"

/**
 * The replica has a snapshot of all slots below `end`, made of these parts (none if `end` is 0). Its log begins at `first`,
 * which is no higher. This is the first event after a start or restart, and follows every new snapshot.
 */
export interface Snapshotted {
  readonly _tag: "Snapshotted"
  readonly first: Slot
  readonly end: Slot
  readonly parts: ReadonlyArray<string>
  readonly attachment?: Attachment
}
export const Snapshotted: Message.Message<Snapshotted> = Message.make("Snapshotted", {
  first: Slot,
  end: Slot,
  parts: Schema.Array(Schema.String),
  attachment: Schema.optionalKey(Attachment),
})

/** All parts of a snapshot of the slots below `end` arrived, but the checksum is wrong. The leader will send it again. */
export interface SnapshotRefused {
  readonly _tag: "SnapshotRefused"
  readonly end: Slot
}
export const SnapshotRefused: Message.Message<SnapshotRefused> = Message.make("SnapshotRefused", { end: Slot })

/** The replica has answered a node that lacks the slots from `first` on: with those slots, or with parts of its snapshot. */
export interface Served {
  readonly _tag: "Served"
  readonly node: NodeId
  readonly first: Slot
  /** The snapshot, and how many of its parts the node had; `null` for slots. */
  readonly received: Received | null
  /** Whether the node has no need to ask again. */
  readonly isLast: boolean
}
export const Served: Message.Message<Served> = Message.make("Served", {
  node: NodeId,
  first: Slot,
  received: Schema.NullOr(Received),
  isLast: Schema.Boolean,
})

/**
 * The slot holds these commands for ever. A replica reports each slot once and in order; only a new snapshot skips some.
 * After a start or restart it begins again with the first slot of its log.
 */
export interface Decided {
  readonly _tag: "Decided"
  readonly slot: Slot
  readonly commands: ReadonlyArray<Schema.Json>
}
export const Decided: Message.Message<Decided> = Message.make("Decided", {
  slot: Slot,
  commands: Schema.Array(CheckedJson),
})

/** This replica leads. */
export interface Leading {
  readonly _tag: "Leading"
  readonly ballot: Ballot
}
export const Leading: Message.Message<Leading> = Message.make("Leading", { ballot: Ballot })

/** This replica follows the leader of `ballot`. */
export interface Following {
  readonly _tag: "Following"
  readonly ballot: Ballot
}
export const Following: Message.Message<Following> = Message.make("Following", { ballot: Ballot })

/** This replica knows no leader any more. */
export interface Leaderless {
  readonly _tag: "Leaderless"
}
export const Leaderless: Message.Message<Leaderless> = Message.make("Leaderless", {})

/** This replica has lost its disk. It has no vote until the other members have told it what it may have forgotten. */
export interface VoteLost {
  readonly _tag: "VoteLost"
}
export const VoteLost: Message.Message<VoteLost> = Message.make("VoteLost", {})

/** This replica has recovered from its lost disk, and votes again. */
export interface VoteRegained {
  readonly _tag: "VoteRegained"
}
export const VoteRegained: Message.Message<VoteRegained> = Message.make("VoteRegained", {})
