/**
 * The state of a Multi-Paxos replica, in each of its modes.
 *
 * @module
 */
import { Schema } from "effect"
import { Ballot } from "../../model/Ballot.ts"
import * as Log from "../../model/Log.ts"
import { NodeId } from "../../model/NodeId.ts"
import { Slot } from "../../model/Slot.ts"
import * as Message from "../../role/Message.ts"
import { Entry } from "../log/Entry.ts"
import { Asker, commonFields, Follower, type Lead, leadFields, type LogState, PreCandidate } from "../log/state.ts"

const Continued = Schema.Record(Schema.String, Slot)
/** For each member whose report takes several messages: the slot from which it was asked for the rest. */
export type Continued = typeof Continued.Type

/** Phase 1: the replica asks to lead in the promised ballot, which is its own. */
export const Candidate = Message.make("Candidate", {
  /** Promises with another nonce do not count. Default: 0. */
  nonce: Schema.optionalKey(Schema.Int),
  /** The members that have promised, this one included, in the order of the members. */
  promises: Schema.Array(NodeId),
  /** For each slot, the entry with the highest ballot that these members have accepted. */
  reported: Log.schema(Entry),
  /** Default: none. */
  continued: Schema.optionalKey(Continued),
})
export type Candidate = typeof Candidate.Type

/** A slot in phase 2. */
export const InFlight = Schema.Struct({
  /** The members that have accepted, the leader included, in the order of the members. */
  accepted: Schema.Array(NodeId),
  askers: Schema.Array(Asker),
})
export type InFlight = typeof InFlight.Type

/** The replica leads in the promised ballot, which is its own. Phase 1 is done for all slots from `chosen` on. */
export interface Leader extends Lead {
  readonly _tag: "Leader"
  /** The slots in phase 2: from `chosen` to the end of the log. */
  readonly inFlight: Log.Log<InFlight>
  /**
   * The members that get an Accept first: those that had accepted the slot decided last. After a heartbeat, the other
   * members follow them. The leader hands over to the first.
   */
  readonly quorum: ReadonlyArray<NodeId>
  /** Slots below this one were sent before the heartbeat of the probe. */
  readonly overdue: Slot
}
export const Leader: Message.Message<Leader> = Message.make("Leader", {
  inFlight: Log.schema(InFlight),
  quorum: Schema.Array(NodeId),
  overdue: Slot,
  ...leadFields,
})

/** The replica's disk is empty and it has no vote. It asks all others what it may have promised and accepted. */
export const Rejoining = Message.make("Rejoining", {
  /** The leader from which it learns. */
  leader: Schema.NullOr(NodeId),
  /** Tells answers to this life of the replica from answers to earlier ones. */
  nonce: Schema.Int,
  /** The members that have answered, in the order of the members. */
  answered: Schema.Array(NodeId),
  /** The members whose disks are empty too, in the order of the members. */
  blank: Schema.Array(NodeId),
  /** The highest ballot that the members in `answered` have promised. */
  promised: Ballot,
  /** For each slot, the entry with the highest ballot that they have accepted. The replica must learn all earlier slots. */
  reported: Log.schema(Entry),
  /** Default: none. */
  continued: Schema.optionalKey(Continued),
})
export type Rejoining = typeof Rejoining.Type

/** The state of a replica. */
export interface ReplicaState extends LogState {
  /** The replica accepts nothing below this ballot. Durable. */
  readonly promised: Ballot
  /** Whether the disk holds everything that the replica has promised and accepted. Durable. */
  readonly whole: boolean
  readonly mode: Follower | PreCandidate | Candidate | Leader | Rejoining
}

/** The state of a replica in one of its modes. */
export type InMode<Mode extends ReplicaState["mode"]> = ReplicaState & { readonly mode: Mode }

/** The Schema of each part of the state. */
export const fields: {
  readonly [K in keyof ReplicaState]: Schema.Codec<ReplicaState[K], unknown>
} = {
  promised: Ballot,
  ...commonFields,
  whole: Schema.Boolean,
  mode: Message.union([Follower, PreCandidate, Candidate, Leader, Rejoining]),
}
