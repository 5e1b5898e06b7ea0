/**
 * Elections ("In Search of an Understandable Consensus Algorithm", Ongaro and Ousterhout 2014, sections 5.2 and 5.4.1).
 * When to stand is decided by the common pre-vote.
 *
 * @module
 */
import { become, broadcastToPeers, randomInt, reply, setTimer } from "../../role/Command.ts"
import type { Situation } from "../../role/Step.ts"
import type { Action as LogAction, Common } from "../log/Action.ts"
import { stepDown, stepDownAndWait } from "../log/following.ts"
import type { Append, Appended } from "../log/ordered/messages.ts"
import type { RejoinRules, Rejoins } from "../log/ordered/rejoin.ts"
import { lead } from "../log/ordered/replicating.ts"
import { extentOf, isAtLeast, noMatch } from "../log/ordered/state.ts"
import { include } from "../log/state.ts"
import { Outdated, RequestVote, Vote } from "./messages.ts"
import { Candidate, type RaftState } from "./state.ts"

/** The messages that replicas receive. */
export type Internal = Common | Append | Appended | Rejoins | RequestVote | Vote | Outdated

/** An action of a replica. */
export type Action<State = RaftState> = LogAction<State, Internal>

/** The settings of a replica, and Raft as the shared actions see it. */
export type Rules = RejoinRules<RaftState, Internal>

/** Begins an election: increments the term, votes for itself, and asks all others for their votes. */
export function* stand(state: RaftState, situation: Situation, rules: Rules): Action {
  const { self } = situation
  const term = state.term + 1
  const nonce = yield* randomInt(rules.nonces)
  const { end, round: lastTerm } = extentOf(state)
  yield* setTimer("Election", rules.electionTimeout)
  yield* broadcastToPeers(self.role, RequestVote({ term, lastTerm, end, nonce }))
  const mode = Candidate({ nonce, votes: [self.node] })
  const candidate = yield* become({ ...state, ...noMatch, term, votedFor: self.node }, mode)
  return yield* leadIfElected({ ...candidate, mode }, situation, rules)
}

/** Votes for the first candidate of a term whose log is at least as up-to-date as this replica's. */
export function* vote(
  state: RaftState,
  { end, lastTerm, nonce, term }: RequestVote,
  { from }: Situation,
  rules: Rules,
): Action {
  if (term < state.term) {
    yield* reply(Outdated({ term: state.term }))
    return state
  }
  // A leader may hold a lease that depends on this replica.
  if (state.bound) return state
  const ballot = { round: term, node: from.node }
  const isUpToDate = isAtLeast({ round: lastTerm, end }, extentOf(state))
  // Only a vote resets the election timer. But a leader has none, so it needs one now.
  const entered = term === state.term
    ? state
    : yield* state.mode._tag === "Leader" ? stepDownAndWait(state, ballot, rules) : stepDown(state, ballot, rules)
  if (!isUpToDate || (entered.votedFor ?? from.node) !== from.node) return entered
  yield* setTimer("Election", rules.electionTimeout)
  yield* reply(Vote({ term, nonce }))
  return { ...entered, votedFor: from.node }
}

/** Counts a vote. */
export function* elected(
  state: RaftState & { readonly mode: Candidate },
  { nonce, term }: Vote,
  situation: Situation,
  rules: Rules,
): Action {
  if (term !== state.term || nonce !== state.mode.nonce) return state
  const mode = Candidate({ nonce, votes: include(situation.members, state.mode.votes, situation.from.node) })
  return yield* leadIfElected({ ...state, mode }, situation, rules)
}

function* leadIfElected(
  state: RaftState & { readonly mode: Candidate },
  situation: Situation,
  rules: Rules,
): Action {
  return state.mode.votes.length < rules.quorums.phase1 ? state : yield* lead<RaftState>(state, situation, rules)
}

/** Steps down for a later term. The replica learns the term, so it can stand in one above it. */
export function* outdated(state: RaftState, { term }: Outdated, { from }: Situation, rules: Rules): Action {
  return term > state.term ? yield* stepDownAndWait(state, { round: term, node: from.node }, rules) : state
}
