/**
 * How a replica changes from one leadership to the next.
 *
 * @module
 */
import { invariant } from "../../internal/invariant.ts"
import { type Ballot, format } from "../../model/Ballot.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { cancelTimer, emit, setTimer } from "../../role/Command.ts"
import type { StepContext } from "../../role/Step.ts"
import type { Action, LogRules } from "./Action.ts"
import { Following, Leaderless } from "./events.ts"
import { forward, reportUnresolved } from "./proposals.ts"
import { Follower, leaderOf, type LogState } from "./state.ts"

/** Takes part in a leadership as a follower of `leader`, or of nobody yet. */
function* becomeFollower<State extends LogState>(
  state: State,
  ballot: Ballot,
  leader: NodeId | null,
  rules: LogRules<State>,
): Action<State> {
  invariant(rules.compare(ballot, state) >= 0, () => `the replica would go back to the leadership ${format(ballot)}`)
  if (state.mode._tag === "Leader") {
    yield* reportUnresolved(state)
    yield* cancelTimer("Heartbeat")
  }
  return yield* rules.become(rules.enter(state, ballot), Follower({ leader }))
}

/** Stops leading, following or standing for election. Nobody is known to lead in `ballot` yet. */
export function* stepDown<State extends LogState>(state: State, ballot: Ballot, rules: LogRules<State>): Action<State> {
  if (state.mode._tag === "Leader" || leaderOf(state) !== null) yield* emit(Leaderless({}))
  return yield* becomeFollower(state, ballot, null, rules)
}

/** Steps down, and gives the node of `ballot` an election timeout to become the leader. */
export function* stepDownAndWait<State extends LogState>(
  state: State,
  ballot: Ballot,
  rules: LogRules<State>,
): Action<State> {
  yield* setTimer("Election", rules.electionTimeout)
  return yield* stepDown(state, ballot, rules)
}

/** Follows the leader of `ballot`, which the replica has just heard. That leadership must not be over. */
export function* follow<State extends LogState>(
  state: State,
  ballot: Ballot,
  context: StepContext,
  rules: LogRules<State>,
): Action<State> {
  // The random part of the timeout comes later, so that by then all others miss the leader too (prevote.ts).
  yield* setTimer("Election", rules.silenceMs)
  const known = state.mode._tag === "Leader" ? context.self.node : leaderOf(state)
  if (known !== null && rules.compare(ballot, state) === 0) {
    invariant(known === ballot.node, () => `both ${known} and ${ballot.node} lead in round ${ballot.round}`)
    return state
  }
  yield* emit(Following({ ballot }))
  const follower = yield* becomeFollower(state, ballot, ballot.node, rules)
  return yield* forward(follower, ballot.node, context)
}
