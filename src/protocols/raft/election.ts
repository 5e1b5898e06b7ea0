/**
 * Elections ("In Search of an Understandable Consensus Algorithm", Ongaro and Ousterhout 2014, sections 5.2 and 5.4.1).
 * The common pre-vote decides when to campaign. Any ordered log whose state extends Raft's can elect its leader so.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"
import { majority } from "../../model/Quorum.ts"
import { become, broadcastToPeers, randomInt, reply, setTimer } from "../../role/Command.ts"
import type { StepContext } from "../../role/Step.ts"
import type { Action as LogAction } from "../log/Action.ts"
import { stepDown, stepDownAndWait } from "../log/following.ts"
import type * as Ordered from "../log/ordered/Definition.ts"
import { lead } from "../log/ordered/replication.ts"
import { type Extent, extentOf, isAtLeast, noMatch } from "../log/ordered/state.ts"
import { include } from "../log/state.ts"
import { Candidate, Outdated, type RaftState, RequestVote, Vote } from "./state.ts"

/** The kinds of messages in an election. */
export const messages = [RequestVote, Vote, Outdated] as const

/** The messages that replicas receive. `Own` are those that another protocol adds. */
export type Internal<Own = never> = Ordered.Internal<RequestVote | Vote | Outdated | Own>

/** An action of a replica. */
export type Action<State = RaftState, Own = never> = LogAction<State, Internal<Own>>

/** Who gets a replica's vote. */
export interface Voting {
  /** Whether a replica votes for a candidate of its present term, whose log ends so. */
  readonly grants: (state: RaftState, candidate: NodeId, extent: Extent) => boolean
}

/** The settings of a replica, and the rules of Raft. A variant may change each. */
export type RaftRules<State extends RaftState = RaftState, Own = never> =
  & Ordered.Rules<State, RequestVote | Vote | Outdated | Own>
  & Voting

/** The first candidate of a term gets the vote, if its log is at least as up-to-date as this replica's. */
export const voting: Voting = {
  grants: (state, candidate, extent) =>
    (state.votedFor ?? candidate) === candidate && isAtLeast(extent, extentOf(state)),
}

/** The members choose the leader of a term by their votes, so two leaders need two majorities. */
export const leastToElect = (members: number): number => majority(members).phase1

/** The common rules that differ where each replica has one vote per term. */
export const oneVotePerTerm = <State extends RaftState, Own>(
  usual: RaftRules<State, Own>,
): Pick<RaftRules<State, Own>, "enter" | "refuse" | "spendVote"> => ({
  // The vote belongs to the term, so it stays as long as the term does.
  enter: (state, ballot) => ({
    ...usual.enter(state, ballot),
    votedFor: ballot.round === state.term ? state.votedFor : null,
  }),
  refuse,
  spendVote: (state, { self }) => ({ ...state, votedFor: state.votedFor ?? self.node }),
})

/** Tells a candidate or a leader of an earlier term about the current one. */
function* refuse<State extends RaftState>(state: State): Action<State> {
  yield* reply(Outdated({ term: state.term }))
  return state
}

/** Begins an election: increments the term, votes for itself, and asks all others for their votes. */
export function* campaign<State extends RaftState, Own>(
  state: State,
  context: StepContext,
  rules: RaftRules<State, Own>,
): Action<State, Own> {
  const { self } = context
  const term = state.term + 1
  const nonce = yield* randomInt(rules.nonces)
  const { end, round: lastTerm } = extentOf(state)
  yield* setTimer("Election", rules.electionTimeout)
  yield* broadcastToPeers(self.role, RequestVote({ term, lastTerm, end, nonce }))
  const { mode } = yield* become(state, Candidate({ nonce, votes: [self.node] }))
  return yield* leadIfElected<State, Own>({ ...state, ...noMatch, term, votedFor: self.node, mode }, context, rules)
}

/** Answers a candidate. */
export function* onRequestVote<State extends RaftState, Own>(
  state: State,
  { end, lastTerm, nonce, term }: RequestVote,
  { from }: StepContext,
  rules: RaftRules<State, Own>,
): Action<State, Own> {
  if (term < state.term) return yield* rules.refuse(state)
  // A leader may hold a lease that depends on this replica.
  if (state.bound) return state
  const ballot = { round: term, node: from.node }
  // Only a vote resets the election timer. But a leader has none, so it needs one now.
  const entered = term === state.term
    ? state
    : yield* state.mode._tag === "Leader" ? stepDownAndWait(state, ballot, rules) : stepDown(state, ballot, rules)
  if (!rules.grants(entered, from.node, { round: lastTerm, end })) return entered
  yield* setTimer("Election", rules.electionTimeout)
  yield* reply(Vote({ term, nonce }))
  return { ...entered, votedFor: from.node }
}

/** Counts a vote. */
export function* onVote<State extends RaftState, Own>(
  state: NoInfer<State> & { readonly mode: Candidate },
  { nonce, term }: Vote,
  context: StepContext,
  rules: RaftRules<State, Own>,
): Action<State, Own> {
  if (term !== state.term || nonce !== state.mode.nonce) return state
  const mode = Candidate({ nonce, votes: include(context.members, state.mode.votes, context.from.node) })
  return yield* leadIfElected<State, Own>({ ...state, mode }, context, rules)
}

function* leadIfElected<State extends RaftState, Own>(
  state: State & { readonly mode: Candidate },
  context: StepContext,
  rules: RaftRules<State, Own>,
): Action<State, Own> {
  if (!rules.elects(state.mode.votes, context.members)) return state
  return yield* lead<State, Internal<Own>>(state, context, rules)
}

/** Steps down for a later term. The replica learns the term, so it can campaign in one above it. */
export function* onOutdated<State extends RaftState, Own>(
  state: NoInfer<State>,
  { term }: Outdated,
  { from }: StepContext,
  rules: RaftRules<State, Own>,
): Action<State, Own> {
  return term > state.term ? yield* stepDownAndWait(state, { round: term, node: from.node }, rules) : state
}

/** @deprecated Use `RaftRules`. */
export type Rules<State extends RaftState = RaftState, Own = never> = RaftRules<State, Own>

/** @deprecated Use `campaign`. */
export const stand: typeof campaign = campaign

/** @deprecated Use `onRequestVote`. */
export const vote: typeof onRequestVote = onRequestVote

/** @deprecated Use `onVote`. */
export const elected: typeof onVote = onVote

/** @deprecated Use `onOutdated`. */
export const outdated: typeof onOutdated = onOutdated
