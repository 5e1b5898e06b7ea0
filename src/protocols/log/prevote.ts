/**
 * When a replica stands for election: after a pre-vote, or when its leader hands over.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"
import { broadcastToPeers, cancelTimer, emit, randomInt, reply, setTimer } from "../../role/Command.ts"
import type { StepContext } from "../../role/Step.ts"
import type { Action, LogRules } from "./Action.ts"
import { Leaderless } from "./events.ts"
import { stepDownAndWait } from "./following.ts"
import { Handover, PreVote, PreVoted, type Suspect } from "./messages.ts"
import { elects, needsVotes } from "./quorums.ts"
import { Follower, followsAny, include, leaderOf, type Leads, type LogState, PreCandidate } from "./state.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Pre-vote: a replica that hears no leader asks whether a quorum hears none either, before it stands for election
// ("Consensus: Bridging Theory and Practice", Ongaro 2014, section 9.6). So a replica that was stopped or cut off for a
// while does not depose a leader that works.
//
// Pre-votes are advice, and safety does not depend on them: they name no ballot and change nothing on any disk. Every
// quorum that elects meets every quorum that chooses. So while a quorum hears the leader, no other quorum agrees that
// it is gone.

/** The context of an election timeout. */
interface TimeoutContext<State, Own> extends StepContext {
  /** What happens instead in a world of the explorer that leaves pre-votes out. A protocol's own handler passes it on. */
  readonly skipPreVote?: (state: State) => Action<State, Own>
}

/** The election timer fired: a follower gives up its silent leader, and a replica without a leader asks for pre-votes. */
export function* onElectionTimeout<State extends LogState, Own>(
  state: State,
  context: TimeoutContext<State, Own>,
  rules: LogRules<State, Own>,
): Action<State, Own> {
  if (context.skipPreVote !== undefined) return yield* context.skipPreVote(state)
  return leaderOf(state) === null ? yield* preCampaign(state, context, rules) : yield* forgetLeader(state, rules)
}

/** Gives up the leader at once if the failure detector suspects it. If the suspicion was wrong, the next heartbeat ends it. */
export function* onSuspect<State extends LogState>(
  state: State,
  { nodes }: Suspect,
  rules: LogRules<State>,
): Action<State> {
  return followsAny(state, nodes) ? yield* forgetLeader(state, rules) : state
}

/**
 * Gives up the leader. From now on the replica agrees when others ask. It waits for the random part of the election timeout
 * before it asks itself; if only this replica was late, the heartbeats that have piled up arrive first.
 */
function* forgetLeader<State extends LogState>(state: State, rules: LogRules<State>): Action<State> {
  const { electionTimeout: { maxMs, minMs } } = rules
  yield* emit(Leaderless({}))
  yield* setTimer("Election", { minMs: 0, maxMs: maxMs - minMs })
  return yield* rules.become(state, Follower({ leader: null }))
}

/** Asks all others, and asks again after an election timeout if too few agree. */
function* preCampaign<State extends LogState, Own>(
  state: State,
  context: StepContext,
  rules: LogRules<State, Own>,
): Action<State, Own> {
  const { self } = context
  yield* setTimer("Election", rules.electionTimeout)
  // A leader may hold a lease that depends on this replica.
  if (state.bound) return state
  const nonce = yield* randomInt(rules.nonces)
  yield* broadcastToPeers(self.role, PreVote({ nonce, ...rules.question(state) }))
  const mode = PreCandidate({ nonce, agreed: [self.node] })
  return yield* campaignIfAgreed(yield* rules.become(state, mode), mode, context, rules)
}

/** Agrees if this replica hears no leader either, and would vote for the one that asks. */
export function* onPreVote<State extends LogState>(
  state: State,
  question: PreVote,
  rules: LogRules<State>,
): Action<State> {
  if (leaderOf(state) === null && !state.bound && rules.wouldVote(state, question)) {
    yield* reply(PreVoted({ nonce: question.nonce }))
  }
  return state
}

/** Counts an answer, and stands for election once a quorum has agreed. */
export function* onPreVoted<State extends LogState, Own>(
  state: State & { readonly mode: PreCandidate },
  { nonce }: PreVoted,
  context: StepContext,
  rules: LogRules<State, Own>,
): Action<State, Own> {
  if (nonce !== state.mode.nonce) return state
  const mode = PreCandidate({ nonce, agreed: include(context.members, state.mode.agreed, context.from.node) })
  return yield* campaignIfAgreed({ ...state, mode }, mode, context, rules)
}

/**
 * Whether enough members agree. Two founders that have no vote yet at the first election would never get one, because each
 * could have lost its disk. So that election waits until all founders but one can answer. A protocol that needs no votes may
 * have no pre-votes either, so it does not wait.
 */
const hasPreVoteQuorum = <State extends LogState>(
  state: State,
  { agreed }: PreCandidate,
  context: StepContext,
  rules: LogRules<State>,
): boolean => {
  const isFirst = rules.founds && rules.ballotOf(state, context).round === 0
  if (isFirst && needsVotes(context, rules) && agreed.length < context.members.length - 1) return false
  return elects(agreed, context, rules)
}

function* campaignIfAgreed<State extends LogState, Own>(
  state: State,
  mode: PreCandidate,
  context: StepContext,
  rules: LogRules<State, Own>,
): Action<State, Own> {
  return hasPreVoteQuorum(state, mode, context, rules) ? yield* rules.stand(state, context) : state
}

// ---------------------------------------------------------------------------------------------------------------------
// Leadership transfer: a leader whose node is about to stop asks another replica to stand at once. So nobody has to wait
// until the old leader has been silent for long enough ("Consensus: Bridging Theory and Practice", Ongaro 2014, section
// 3.10).
//
// The successor skips the pre-vote: replicas that have not heard of the hand-over yet would refuse it.

/** Steps down, and tells all others that the first other member among `successors` is to stand; without one, any member. */
export function* resign<State extends LogState>(
  state: State & Leads,
  successors: ReadonlyArray<NodeId>,
  context: StepContext,
  rules: LogRules<State>,
): Action<State> {
  const { members, self } = context
  const to = [...successors, ...members].find((member) => member !== self.node)
  // The only member has nobody to hand over to.
  if (to === undefined) return state
  const ballot = rules.ballotOf(state, context)
  yield* broadcastToPeers(self.role, Handover({ ballot, to }))
  return yield* stepDownAndWait<State>(state, ballot, rules)
}

/**
 * Gives up the leader that handed over. It never leads in that ballot again, so its lease binds nobody any more. The
 * successor stands at once. The others wait, in case it cannot.
 */
export function* onHandover<State extends LogState, Own>(
  state: State,
  { ballot, to }: Handover,
  context: StepContext,
  rules: LogRules<State, Own>,
): Action<State, Own> {
  if (rules.compare(ballot, state) !== 0) return state
  if (state.bound) yield* cancelTimer("Lease")
  const free: State = { ...state, bound: false }
  const leaderless = leaderOf(free) === null ? free : yield* forgetLeader(free, rules)
  return to === context.self.node ? yield* rules.stand(leaderless, context) : leaderless
}
