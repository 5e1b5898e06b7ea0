/**
 * Phase 1, done once for all slots to come.
 *
 * @module
 */
import * as Ballot from "../../model/Ballot.ts"
import * as Slot from "../../model/Slot.ts"
import { become, broadcastToPeers, randomInt, reply, setTimer } from "../../role/Command.ts"
import type { Situation } from "../../role/Step.ts"
import { stepDownAndWait } from "../log/following.ts"
import { include } from "../log/state.ts"
import { putHighest } from "./accepted.ts"
import { restOf } from "./acceptor.ts"
import type { Action, Rules } from "./Action.ts"
import { lead } from "./leading.ts"
import { type Nack, Prepare, type Promise } from "./messages.ts"
import { Candidate, type InMode, type ReplicaState } from "./state.ts"

/** Phase 1a (PMS section 3): asks to lead in a new ballot. The replica promises that ballot first itself. */
export function* stand(state: ReplicaState, situation: Situation, rules: Rules): Action {
  const { self } = situation
  const ballot = Ballot.above(state.promised, self.node)
  const nonce = yield* randomInt(rules.nonces)
  yield* setTimer("Election", rules.electionTimeout)
  yield* broadcastToPeers(self.role, Prepare({ ballot, first: state.chosen, nonce }))
  const mode = Candidate({ nonce, promises: [self.node], reported: state.log })
  const candidate = yield* become({ ...state, promised: ballot }, mode)
  return yield* leadIfPromised({ ...candidate, mode }, situation, rules)
}

/** Takes a promise, or a part of one. With promises of a quorum the candidate becomes the leader. */
export function* promised(
  state: InMode<Candidate>,
  { ballot, entries, first, hasMore, nonce: returned }: Promise,
  situation: Situation,
  rules: Rules,
): Action {
  const { continued = {}, nonce = 0 } = state.mode
  const { from: { node }, members } = situation
  if (!Ballot.equals(ballot, state.promised) || (returned ?? nonce) !== nonce) return state
  // A repeated part must not make the candidate ask for the rest again.
  if (first < restOf(continued, node)) return state
  const reported = putHighest(state.mode.reported, first, entries, rules.prefers)
  if (hasMore) {
    const next = Slot.advance(first, entries.length)
    yield* setTimer("Election", rules.electionTimeout)
    yield* reply(Prepare({ ballot, first: next, nonce }))
    return { ...state, mode: Candidate({ ...state.mode, reported, continued: { ...continued, [node]: next } }) }
  }
  const promises = include(members, state.mode.promises, node)
  return yield* leadIfPromised({ ...state, mode: Candidate({ ...state.mode, promises, reported }) }, situation, rules)
}

function* leadIfPromised(state: InMode<Candidate>, situation: Situation, rules: Rules): Action {
  return rules.elects(state.mode.promises, situation.members) ? yield* lead(state, situation, rules) : state
}

/** Gives way to a higher ballot. The replica waits as long as a follower would before it stands again. */
export function* refused(state: ReplicaState, nack: Nack, rules: Rules): Action {
  return Ballot.isGreaterThan(nack.promised, state.promised)
    ? yield* stepDownAndWait(state, nack.promised, rules)
    : state
}
