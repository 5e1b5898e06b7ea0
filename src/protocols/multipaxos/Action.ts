/**
 * The type of a Multi-Paxos action.
 *
 * @module
 */
import type { Ballot } from "../../model/Ballot.ts"
import type { Sets } from "../../model/Quorum.ts"
import type { Program } from "../../role/Step.ts"
import type { Answer, Common, Event, Rules as LogRules } from "../log/Action.ts"
import type { Entry } from "../log/Entry.ts"
import type { Accept, Accepted, Blank, Learn, Nack, Prepare, Promise, Rejoin, Rejoined } from "./messages.ts"
import type { ReplicaState } from "./state.ts"

/** The messages that replicas receive. */
export type Internal = Common | Prepare | Promise | Nack | Accept | Accepted | Learn | Rejoin | Rejoined | Blank

/** An action of a replica. `Timer` are timers besides the common ones. */
export type Action<State = ReplicaState, Timer extends string = never> = Program<
  State,
  Internal | Answer,
  "Election" | "Heartbeat" | "Lease" | Timer,
  Event
>

/** The settings of a replica, and the rules of Multi-Paxos. A variant may change each. */
export interface Rules extends Omit<LogRules<ReplicaState, Internal>, keyof Sets>, Sets {
  /** Phase 1b: whether an acceptor may promise this ballot. */
  readonly promises: (state: ReplicaState, ballot: Ballot) => boolean
  /** Phase 2b: whether an acceptor may accept an entry in this ballot. */
  readonly accepts: (state: ReplicaState, ballot: Ballot) => boolean
  /** Phase 2a: whether a new leader proposes a reported entry again, rather than the one that it has for that slot. */
  readonly prefers: (reported: Entry, held: Entry) => boolean
}
