/**
 * The messages, timers and handlers that go into every role that replicates a log. A protocol adds its own.
 *
 * @module
 */
import { emit, setTimer } from "../../role/Command.ts"
import { ignore } from "../../role/Role.ts"
import type { StepContext } from "../../role/Step.ts"
import type { Action, Common, LogRules } from "./Action.ts"
import { takePart } from "./catchUp.ts"
import * as Event from "./events.ts"
import { onHeartbeat } from "./heartbeat.ts"
import * as PreVoting from "./prevote.ts"
import { propose, withdraw } from "./proposals.ts"
import * as Reading from "./reading.ts"
import { compact, reportLog } from "./snapshots.ts"
import type { Leads, LogState, PreCandidate } from "./state.ts"

export { answers, received } from "./Action.ts"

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
    context: StepContext,
  ) => Action<State, Own>
}

/** The handlers that all protocols share, to be spread among those of a role. */
export interface Handlers<State extends LogState, Own> {
  readonly on: On<Common["_tag"], State, State, Own>
  readonly onTimer: {
    readonly [Timer in typeof timers[number]]: (state: State, context: StepContext) => Action<State, Own>
  }
  /** For the mode `PreCandidate`. */
  readonly onOfPreCandidate: On<"PreVoted", State & { readonly mode: PreCandidate }, State, Own>
  /** For the mode `Leader`. The protocol adds `Resign` and `CatchUp`, and the timer `Heartbeat`. */
  readonly onOfLeader: On<"PreVote" | "ReadIndex" | "Confirmed", State & Leads, State, Own>
}

/** The shared handlers of a protocol with these rules. */
export const handlersOf = <State extends LogState, Own>(rules: LogRules<State, Own>): Handlers<State, Own> => ({
  on: {
    Propose: (state, message, context) => propose(state, message, context, rules),
    Withdraw: (state, message, context) => withdraw(state, message, context),
    Suspect: (state, message) => PreVoting.onSuspect(state, message, rules),
    Resign: ignore,
    Handover: (state, message, context) => PreVoting.onHandover(state, message, context, rules),
    PreVote: (state, message) => PreVoting.onPreVote(state, message, rules),
    PreVoted: ignore,
    Heartbeat: (state, message, context) => onHeartbeat(state, message, context, rules),
    CatchUp: ignore,
    Part: (state, message, context) => takePart(state, message, context, rules),
    Compact: (state, message, context) => compact(state, message, context, rules),
    ReadIndex: (state, message, context) => Reading.read(state, message, context, rules),
    Confirm: (state, message, context) => Reading.confirm(state, message, context, rules),
    Confirmed: ignore,
  },
  onTimer: {
    Election: (state, context) => PreVoting.onElectionTimeout(state, context, rules),
    Heartbeat: ignore,
    Lease: (state) => Reading.releaseLease(state),
  },
  onOfPreCandidate: {
    PreVoted: (state, message, context) => PreVoting.onPreVoted(state, message, context, rules),
  },
  onOfLeader: {
    PreVote: ignore,
    ReadIndex: (state, message, context) => Reading.readOfLeader(state, message, context, rules),
    Confirmed: (state, message, context) => Reading.confirmed(state, message, context, rules),
  },
})

/** Call this first after every start: the replica waits for a leader, and reports everything that it knows to be decided. */
export function* start<State extends LogState>(state: State, rules: LogRules<State>): Action<State> {
  yield* setTimer("Election", rules.electionTimeout)
  yield* emit(Event.Leaderless({}))
  return yield* reportLog(yield* Reading.bindToLease(state, rules))
}
