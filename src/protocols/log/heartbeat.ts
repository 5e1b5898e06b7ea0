/**
 * Heartbeats. Followers learn from them that the leader is alive and what is chosen; the leader learns from the answers
 * whether a quorum still hears it.
 *
 * A leader that no quorum has answered for an election timeout steps down (check-quorum: "Consensus: Bridging Theory and
 * Practice", Ongaro 2014, section 6.2). It can decide nothing, and followers that still hear it would elect nobody else.
 * It counts heartbeats instead of time: while its process was stopped it sent none, so no answers were due.
 *
 * @module
 */
import * as Log from "../../model/Log.ts"
import { broadcastToPeers, reply, setTimer } from "../../role/Command.ts"
import type { StepContext } from "../../role/Step.ts"
import type { Action, LogRules } from "./Action.ts"
import { follow } from "./following.ts"
import { CatchUp, Confirm, type Heartbeat } from "./messages.ts"
import { chooses, type Counting } from "./quorums.ts"
import type { ReplicaOptions } from "./settings.ts"
import { include, type Lead, type Leads, type LogState } from "./state.ts"
import { nextBeat, numbered, received } from "./transfer.ts"

/** Follows the leader, and asks it for what is chosen and missing here. */
export function* onHeartbeat<State extends LogState, Own>(
  state: State,
  { ballot, beat, chosen }: Heartbeat | Confirm,
  context: StepContext,
  rules: LogRules<State, Own>,
): Action<State, Own> {
  if (rules.compare(ballot, state) < 0) return yield* rules.refuse(state)
  const follower = yield* rules.learn(yield* follow(state, ballot, context, rules), ballot, chosen)
  if (follower.chosen < chosen) {
    yield* reply(CatchUp({ first: follower.chosen, received: received(follower), ...numbered(beat) }))
  }
  return follower
}

/** Whether no quorum has answered the leader for an election timeout. */
export const hasLostQuorum = ({ unanswered }: Lead, { electionTimeout, heartbeatMs }: ReplicaOptions): boolean =>
  unanswered * heartbeatMs >= electionTimeout.maxMs

/** Sends a heartbeat that all others answer, also for the reads that wait. */
export function* broadcastHeartbeat<State extends LogState, Leading extends State & Leads>(
  state: Leading,
  context: StepContext,
  rules: LogRules<State>,
): Action<Leading> {
  const { chosen, mode } = state
  yield* setTimer("Heartbeat", rules.heartbeatMs)
  const round = Log.endIndex(mode.rounds) - 1
  const beats = nextBeat(mode, rules)
  const ballot = rules.ballotOf(state, context)
  yield* broadcastToPeers(context.self.role, Confirm({ ballot, chosen, round, ...numbered(beats) }))
  // A leader that is a quorum by itself needs no answer.
  const unanswered = chooses(mode.heard, context, rules) ? 0 : mode.unanswered + 1
  return { ...state, mode: { ...mode, beats, unanswered, spare: [] } }
}

/** @deprecated Use `broadcastHeartbeat`. */
export const beat: typeof broadcastHeartbeat = broadcastHeartbeat

/** Notes that a member has answered, until a quorum has. */
export const recordAck = <Leading extends Leads>(
  state: Leading,
  context: StepContext,
  rules: Counting,
): Leading => {
  const { from, members, self } = context
  const { mode } = state
  if (mode.unanswered === 0) return state
  const heard = include(members, mode.heard, from.node)
  const isQuorum = chooses(heard, context, rules)
  return {
    ...state,
    mode: isQuorum ? { ...mode, unanswered: 0, heard: [self.node] } : { ...mode, heard },
  }
}
