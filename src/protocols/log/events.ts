/**
 * The events of a replica, for the layer above, for traces and for properties.
 *
 * @module
 */
import { Schema } from "effect"
import { Ballot } from "../../model/Ballot.ts"
import { CheckedJson } from "../../model/Json.ts"
import { NodeId } from "../../model/NodeId.ts"
import { Attachment } from "../../model/RowStore.ts"
import { Slot } from "../../model/Slot.ts"
import * as Message from "../../role/Message.ts"
import { Received } from "./messages.ts"

/**
 * The replica has a snapshot of all slots below `end`, made of these parts (none if `end` is 0). Its log begins at `first`,
 * which is no higher. This is the first event after a start or restart, and follows every new snapshot.
 */
export const Snapshotted = Message.make("Snapshotted", {
  first: Slot,
  end: Slot,
  parts: Schema.Array(Schema.String),
  attachment: Schema.optionalKey(Attachment),
})
export type Snapshotted = typeof Snapshotted.Type

/** All parts of a snapshot of the slots below `end` arrived, but the checksum is wrong. The leader will send it again. */
export const SnapshotRefused = Message.make("SnapshotRefused", {
  end: Slot,
  /** Set if the replica refuses only the files of the checkpoint, and takes its rows instead: the reason. */
  ofFiles: Schema.optionalKey(Schema.String),
})
export type SnapshotRefused = typeof SnapshotRefused.Type

/** The replica has answered a node that lacks the slots from `first` on: with those slots, or with parts of its snapshot. */
export const Served = Message.make("Served", {
  node: NodeId,
  first: Slot,
  /** The snapshot, and how many of its parts the node had; `null` for slots. */
  received: Schema.NullOr(Received),
  /** Whether the node has no need to ask again. */
  isLast: Schema.Boolean,
})
export type Served = typeof Served.Type

/**
 * The slot holds these commands for ever. A replica reports each slot once and in order; only a new snapshot skips some.
 * After a start or restart it begins again with the first slot of its log.
 */
export const Decided = Message.make("Decided", { slot: Slot, commands: Schema.Array(CheckedJson) })
export type Decided = typeof Decided.Type

/** This replica leads. */
export const Leading = Message.make("Leading", { ballot: Ballot })
export type Leading = typeof Leading.Type

/** This replica follows the leader of `ballot`. */
export const Following = Message.make("Following", { ballot: Ballot })
export type Following = typeof Following.Type

/** This replica knows no leader any more. */
export const Leaderless = Message.make("Leaderless", {})
export type Leaderless = typeof Leaderless.Type

/** This replica has lost its disk. It has no vote until the other members have told it what it may have forgotten. */
export const VoteLost = Message.make("VoteLost", {})
export type VoteLost = typeof VoteLost.Type

/** This replica has recovered from its lost disk, and votes again. */
export const VoteRegained = Message.make("VoteRegained", {})
export type VoteRegained = typeof VoteRegained.Type
