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

/** For each member whose report takes several messages: the slot from which it was asked for the rest. */
export type Continued = { readonly [member: string]: Slot }
const Continued: Schema.Codec<Continued, unknown> = Schema.Record(Schema.String, Slot)

/** Phase 1: the replica asks to lead in the promised ballot, which is its own. */
export interface Candidate {
  readonly _tag: "Candidate"
  /** Promises with another nonce do not count. Default: 0. */
  readonly nonce?: number
  /** The members that have promised, this one included, in the order of the members. */
  readonly promises: ReadonlyArray<NodeId>
  /** For each slot, the entry with the highest ballot that these members have accepted. */
  readonly reported: Log.Log<Entry>
  /** Default: none. */
  readonly continued?: Continued
}
export const Candidate: Message.Message<Candidate> = Message.make("Candidate", {
  nonce: Schema.optionalKey(Schema.Int),
  promises: Schema.Array(NodeId),
  reported: Log.schema(Entry),
  continued: Schema.optionalKey(Continued),
})

/** A slot in phase 2. */
export interface InFlight {
  /** The members that have accepted, the leader included, in the order of the members. */
  readonly accepted: ReadonlyArray<NodeId>
  readonly askers: ReadonlyArray<Asker>
}
export const InFlight: Schema.Codec<InFlight, unknown> = Schema.Struct({
  accepted: Schema.Array(NodeId),
  askers: Schema.Array(Asker),
})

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
export interface Rejoining {
  readonly _tag: "Rejoining"
  /** The leader from which it learns. */
  readonly leader: NodeId | null
  /** Tells answers to this life of the replica from answers to earlier ones. */
  readonly nonce: number
  /** The members that have answered, in the order of the members. */
  readonly answered: ReadonlyArray<NodeId>
  /** The members whose disks are empty too, in the order of the members. */
  readonly blank: ReadonlyArray<NodeId>
  /** The highest ballot that the members in `answered` have promised. */
  readonly promised: Ballot
  /** For each slot, the entry with the highest ballot that they have accepted. The replica must learn all earlier slots. */
  readonly reported: Log.Log<Entry>
  /** Default: none. */
  readonly continued?: Continued
}
export const Rejoining: Message.Message<Rejoining> = Message.make("Rejoining", {
  leader: Schema.NullOr(NodeId),
  nonce: Schema.Int,
  answered: Schema.Array(NodeId),
  blank: Schema.Array(NodeId),
  promised: Ballot,
  reported: Log.schema(Entry),
  continued: Schema.optionalKey(Continued),
})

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
