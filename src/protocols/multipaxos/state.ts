/**
 * The state of a Multi-Paxos replica in each of its modes, and the rules that a variant may change.
 *
 * @module
 */
import { Schema } from "effect"
import { invariant } from "../../internal/invariant.ts"
import * as Ballot from "../../model/Ballot.ts"
import * as Log from "../../model/Log.ts"
import { NodeId } from "../../model/NodeId.ts"
import type { Sets } from "../../model/Quorum.ts"
import * as Slot from "../../model/Slot.ts"
import * as Message from "../../role/Message.ts"
import type { Program, StepContext } from "../../role/Step.ts"
import type { Answer, Event, LogRules } from "../log/Action.ts"
import { Entry, hasSameCommands } from "../log/Entry.ts"
import { Asker, commonFields, Follower, leadFields, type LogState, PreCandidate } from "../log/state.ts"
import type { Accept, Internal } from "./messages.ts"

const Continued = Schema.Record(Schema.String, Slot.Slot)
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
export const Leader = Message.make("Leader", {
  /** The slots in phase 2: from `chosen` to the end of the log. */
  inFlight: Log.schema(InFlight),
  /**
   * The members that get an Accept first: those that had accepted the slot decided last. After a heartbeat, the other
   * members follow them. The leader hands over to the first.
   */
  quorum: Schema.Array(NodeId),
  /** Slots below this one were sent before the heartbeat of the probe. */
  overdue: Slot.Slot,
  ...leadFields,
})
export type Leader = typeof Leader.Type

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
  promised: Ballot.Ballot,
  /** For each slot, the entry with the highest ballot that they have accepted. The replica must learn all earlier slots. */
  reported: Log.schema(Entry),
  /** Default: none. */
  continued: Schema.optionalKey(Continued),
})
export type Rejoining = typeof Rejoining.Type

/** The state of a replica. */
export interface ReplicaState extends LogState {
  /** The replica accepts nothing below this ballot. Durable. */
  readonly promised: Ballot.Ballot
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
  promised: Ballot.Ballot,
  ...commonFields,
  whole: Schema.Boolean,
  mode: Message.union([Follower, PreCandidate, Candidate, Leader, Rejoining]),
}

/** An action of a replica. `Timer` are timers besides the common ones. */
export type Action<State = ReplicaState, Timer extends string = never> = Program<
  State,
  Internal | Answer,
  "Election" | "Heartbeat" | "Lease" | Timer,
  Event
>

/** The settings of a replica, and the rules of Multi-Paxos. A variant may change each. */
export interface MultiPaxosRules extends Omit<LogRules<ReplicaState, Internal>, keyof Sets>, Sets {
  /** Phase 1b: whether an acceptor may promise this ballot. */
  readonly promises: (state: ReplicaState, ballot: Ballot.Ballot) => boolean
  /** Phase 2b: whether an acceptor may accept an entry in this ballot. */
  readonly accepts: (state: ReplicaState, ballot: Ballot.Ballot) => boolean
  /** Phase 2a: whether a new leader proposes a reported entry again, rather than the one that it has for that slot. */
  readonly prefers: (reported: Entry, held: Entry) => boolean
  /** Phase 2a: sends a slot's first Accept on its way. Default: to all followers. */
  readonly spread?: (state: InMode<Leader>, accept: Accept, context: StepContext) => Action<void>
}

// ---------------------------------------------------------------------------------------------------------------------
// The entries that a replica has accepted. Slots may be accepted in any order, so a log may have holes.

/** Stands in a slot in which nothing was accepted, below one in which something was. */
export const hole: Entry = { ballot: Ballot.zero, commands: [] }

/** The log with `entry` at `slot`, and with holes in the slots between its old end and there. */
export const put = (log: Log.Log<Entry>, slot: Slot.Slot, entry: Entry): Log.Log<Entry> => {
  if (slot < Log.endIndex(log)) return Log.set(log, slot, entry)
  let filled = log
  while (Log.endIndex(filled) < slot) filled = Log.append(filled, hole)
  return Log.append(filled, entry)
}

/**
 * The log after the replica has accepted an entry. A ballot proposes one thing per slot, and every ballot proposes again what is
 * chosen (PMS 2.2, P2b). That includes the slots which a snapshot has replaced.
 */
export const withAccepted = (
  { chosen, log }: Pick<LogState, "chosen" | "log">,
  slot: Slot.Slot,
  entry: Entry,
): Log.Log<Entry> => {
  if (slot < Log.firstIndex(log)) return log
  const held = Log.get(log, slot)
  if (held === undefined) return put(log, slot, entry)
  const proposes = () => `ballot ${Ballot.format(entry.ballot)} proposes`
  if (Ballot.equals(held.ballot, entry.ballot)) {
    invariant(hasSameCommands(held, entry), () => `${proposes()} two different things for slot ${slot}`)
    return log
  }
  invariant(
    slot >= chosen || hasSameCommands(held, entry),
    () => `slot ${slot} is decided, but ${proposes()} something else`,
  )
  return put(log, slot, entry)
}

/** Whether one entry was accepted in a higher ballot than another. */
export const isHigher = (one: Entry, other: Entry): boolean => Ballot.isLessThan(other.ballot, one.ballot)

/** The log with each of these entries, the first at slot `first`, that outranks the entry there. */
export const putHighest = (
  log: Log.Log<Entry>,
  first: Slot.Slot,
  entries: ReadonlyArray<Entry>,
  outranks: typeof isHigher = isHigher,
): Log.Log<Entry> => {
  let highest = log
  for (const [offset, entry] of entries.entries()) {
    const slot = Slot.advance(first, offset)
    if (slot < Log.firstIndex(log)) continue
    const held = Log.get(highest, slot)
    if (held === undefined || outranks(entry, held)) highest = put(highest, slot, entry)
  }
  return highest
}
