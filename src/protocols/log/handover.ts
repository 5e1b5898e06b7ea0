/**
 * Leadership transfer: a leader whose node is about to stop asks another replica to stand at once. So nobody has to wait
 * until the old leader has been silent for long enough ("Consensus: Bridging Theory and Practice", Ongaro 2014, section
 * 3.10).
 *
 * The successor skips the pre-vote: replicas that have not heard of the hand-over yet would refuse it.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"
import { broadcastToPeers, cancelTimer } from "../../role/Command.ts"
import type { Situation } from "../../role/Step.ts"
import type { Action, Rules } from "./Action.ts"
import { stepDownAndWait } from "./following.ts"
import { Handover } from "./messages.ts"
import { giveUp } from "./prevote.ts"
import { leaderOf, type Leads, type LogState } from "./state.ts"

/** Steps down, and tells all others that the first other member among `successors` is to stand; without one, any member. */
export function* resign<State extends LogState>(
  state: State & Leads,
  successors: ReadonlyArray<NodeId>,
  situation: Situation,
  rules: Rules<State>,
): Action<State> {
  const { members, self } = situation
  const to = [...successors, ...members].find((member) => member !== self.node)
  // The only member has nobody to hand over to.
  if (to === undefined) return state
  const ballot = rules.ballotOf(state, situation)
  yield* broadcastToPeers(self.role, Handover({ ballot, to }))
  return yield* stepDownAndWait<State>(state, ballot, rules)
}

/**
 * Gives up the leader that handed over. It never leads in that ballot again, so its lease binds nobody any more. The
 * successor stands at once. The others wait, in case it cannot.
 */
export function* takeOver<State extends LogState, Own>(
  state: State,
  { ballot, to }: Handover,
  situation: Situation,
  rules: Rules<State, Own>,
): Action<State, Own> {
  if (rules.compare(ballot, state) !== 0) return state
  if (state.bound) yield* cancelTimer("Lease")
  const free: State = { ...state, bound: false }
  const leaderless = leaderOf(free) === null ? free : yield* giveUp(free, rules)
  return to === situation.self.node ? yield* rules.stand(leaderless, situation) : leaderless
}
