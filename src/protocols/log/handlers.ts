/**
 * The messages, timers and handlers that go into every role that replicates a log. A protocol adds its own.
 *
 * @module
 */
import { emit, setTimer } from "../../role/Command.ts"
import { ignore } from "../../role/Role.ts"
import type { Situation } from "../../role/Step.ts"
import type { Action, Common, Rules } from "./Action.ts"
import { takePart } from "./catchUp.ts"
import * as Event from "./events.ts"
import { heartbeat } from "./heartbeat.ts"
import * as Message from "./messages.ts"
import * as PreVoting from "./prevote.ts"
import { takeOver } from "./prevote.ts"
import { propose, withdraw } from "./proposals.ts"
import * as Reading from "./reading.ts"
import { bindToLease, releaseLease } from "./reading.ts"
import { compact, tellAgain } from "./snapshots.ts"
import type { Leads, LogState, PreCandidate } from "./state.ts"

/** The kinds of messages that every replica receives. */
export const received = [
  Message.Propose,
  Message.Withdraw,
  Message.Suspect,
  Message.Resign,
  Message.Handover,
  Message.PreVote,
  Message.PreVoted,
  Message.Heartbeat,
  Message.CatchUp,
  Message.Part,
  Message.Compact,
  Message.ReadIndex,
  Message.Confirm,
  Message.Confirmed,
] as const

/** The kinds of answers that clients get. */
export const answers = [
  Message.ProposalsDecided,
  Message.ProposalsUnresolved,
  Message.ProposalRefused,
  Message.ReadAt,
  Message.ReadRefused,
] as const

/** The kinds of events that every replica emits. */
export const emitted: ReadonlyArray<typeof Event[keyof typeof Event]> = Object.values(Event)

/** The timers that every replica has. */
export const timers = ["Election", "Heartbeat", "Lease"] as const

/** The common parts of the state that are on disk before a message leaves. */
export const durable = ["log", "snapshot", "incoming", "parts", "hasRejoined"] as const

/** The common parts of the state that are written to disk along with others. */
export const lazy = ["chosen"] as const

/** Handlers of some of the common messages, for a replica in a state of type `In`. */
export type On<Tags extends Common["_tag"], In, State, Own> = {
  readonly [Tag in Tags]: (
    state: In,
    message: Extract<Common, { readonly _tag: Tag }>,
    situation: Situation,
  ) => Action<State, Own>
}

/** The handlers that all protocols share, to be spread among those of a role. */
export interface Handlers<State extends LogState, Own> {
  readonly on: On<Common["_tag"], State, State, Own>
  readonly onTimer: {
    readonly [Timer in typeof timers[number]]: (state: State, situation: Situation) => Action<State, Own>
  }
  /** For the mode `PreCandidate`. */
  readonly onOfPreCandidate: On<"PreVoted", State & { readonly mode: PreCandidate }, State, Own>
  /** For the mode `Leader`. The protocol adds `Resign` and `CatchUp`, and the timer `Heartbeat`. */
  readonly onOfLeader: On<"PreVote" | "ReadIndex" | "Confirmed", State & Leads, State, Own>
}

/** The shared handlers of a protocol with these rules. */
export const handlersOf = <State extends LogState, Own>(rules: Rules<State, Own>): Handlers<State, Own> => ({
  on: {
    Propose: (state, message, situation) => propose(state, message, situation, rules),
    Withdraw: (state, message, situation) => withdraw(state, message, situation),
    Suspect: (state, message) => PreVoting.suspect(state, message, rules),
    Resign: ignore,
    Handover: (state, message, situation) => takeOver(state, message, situation, rules),
    PreVote: (state, message) => PreVoting.answer(state, message, rules),
    PreVoted: ignore,
    Heartbeat: (state, message, situation) => heartbeat(state, message, situation, rules),
    CatchUp: ignore,
    Part: (state, message, situation) => takePart(state, message, situation, rules),
    Compact: (state, message, situation) => compact(state, message, situation, rules),
    ReadIndex: (state, message, situation) => Reading.read(state, message, situation, rules),
    Confirm: (state, message, situation) => Reading.confirm(state, message, situation, rules),
    Confirmed: ignore,
  },
  onTimer: {
    Election: (state, situation) => PreVoting.miss(state, situation, rules),
    Heartbeat: ignore,
    Lease: (state) => releaseLease(state),
  },
  onOfPreCandidate: {
    PreVoted: (state, message, situation) => PreVoting.agreed(state, message, situation, rules),
  },
  onOfLeader: {
    PreVote: ignore,
    ReadIndex: (state, message, situation) => Reading.readOfLeader(state, message, situation, rules),
    Confirmed: (state, message, situation) => Reading.confirmed(state, message, situation, rules),
  },
})

/** Call this first after every start: the replica waits for a leader, and reports everything that it knows to be decided. */
export function* start<State extends LogState>(state: State, rules: Rules<State>): Action<State> {
  yield* setTimer("Election", rules.electionTimeout)
  yield* emit(Event.Leaderless({}))
  return yield* tellAgain(yield* bindToLease(state, rules))
}
