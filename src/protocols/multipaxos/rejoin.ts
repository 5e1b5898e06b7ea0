/**
 * How a member whose disk is empty gets its vote.
 *
 * The member cannot know whether it has never voted, or has forgotten what it promised and accepted. So it asks every other
 * member and waits for all answers. If all others are whole, their answers contain every vote of this member that still
 * counts. If some others have empty disks too, the member votes only if nobody has promised anything yet: then the members
 * found the cluster together.
 *
 * @module
 */
import { invariant } from "../../internal/invariant.ts"
import * as Address from "../../model/Address.ts"
import * as Ballot from "../../model/Ballot.ts"
import * as Log from "../../model/Log.ts"
import * as Slot from "../../model/Slot.ts"
import { become, cancelTimer, emit, randomInt, reply, send, setTimer } from "../../role/Command.ts"
import type { StepContext } from "../../role/Step.ts"
import { askAgainAfter } from "../log/Engine.ts"
import { Leaderless, VoteRegained } from "../log/events.ts"
import { stepDownAndWait } from "../log/following.ts"
import { onHeartbeat } from "../log/heartbeat.ts"
import type { Confirm } from "../log/messages.ts"
import { isPair } from "../log/quorums.ts"
import { confirm } from "../log/reading.ts"
import type { ReplicaOptions } from "../log/settings.ts"
import { Follower, hasAllOthers, include } from "../log/state.ts"
import { lags, report, restOf } from "./acceptor.ts"
import { Blank, type Internal, Rejoin, Rejoined } from "./messages.ts"
import { type Action, type InMode, type MultiPaxosRules, putHighest, Rejoining, type ReplicaState } from "./state.ts"

/** These actions also set the timer `Rejoin`. */
type Rejoins = Action<ReplicaState, "Rejoin">

const unanswered = ({ chosen }: ReplicaState, { leader, nonce }: Pick<Rejoining, "leader" | "nonce">): Rejoining =>
  Rejoining({ leader, nonce, answered: [], blank: [], promised: Ballot.zero, reported: Log.empty(chosen) })

/** Whether answers have left out chosen slots that the replica has yet to learn. */
const mustLearn = ({ chosen, mode }: InMode<Rejoining>): boolean => chosen < Log.firstIndex(mode.reported)

/** No leader can supply more slots. If the answers so far leave out some, the replica needs new ones. */
const learnNoMore = (state: InMode<Rejoining>): InMode<Rejoining> =>
  mustLearn(state) ? { ...state, mode: unanswered(state, state.mode) } : state

/** Begins without a vote, also after a crash on the way. The new nonce tells answers from those to earlier lives. */
export function* begin(state: ReplicaState, context: StepContext, options: ReplicaOptions): Rejoins {
  const mode = unanswered(state, { leader: null, nonce: yield* randomInt(options.nonces) })
  const rejoining = yield* become({ ...state, whole: false }, mode)
  return yield* broadcastRejoin({ ...rejoining, mode }, context, options)
}

const question = ({ leader, nonce }: Rejoining, first: Slot.Slot): Rejoin =>
  Rejoin(leader === null ? { nonce, first } : { nonce, first, learns: true })

/**
 * Asks the members that have not answered yet what this one may have promised and accepted. It learns what is chosen as any
 * follower does.
 */
export function* broadcastRejoin(
  old: InMode<Rejoining>,
  { members, self }: StepContext,
  options: ReplicaOptions,
): Rejoins {
  const state = old.mode.leader === null ? learnNoMore(old) : old
  const { answered, continued = {} } = state.mode
  yield* setTimer("Rejoin", askAgainAfter(options))
  for (const member of members) {
    if (member === self.node || answered.includes(member)) continue
    const first = Slot.Slot.make(Math.max(state.chosen, restOf(continued, member)))
    yield* send(Address.make(member, self.role, self.instance), question(state.mode, first))
  }
  return state
}

/** Reports the promise of this replica, and the entries from a slot on. Replicas without a vote do not answer. */
export function* onRejoin(state: ReplicaState, { first, learns, nonce }: Rejoin, options: ReplicaOptions): Rejoins {
  // There is too much to tell, or it was dropped. The member has to learn these chosen slots from a leader.
  const isLate = lags(state, first, options)
  if (isLate && !learns) return state
  yield* reply(Rejoined({ nonce, promised: state.promised, ...report(state, isLate ? state.chosen : first, options) }))
  return state
}

const hasPromisedNothing = ({ promised }: ReplicaState): boolean => Ballot.equals(promised, Ballot.zero)

/** Says that this disk is empty too, unless the replica has lost it or has heard of a leader since. */
export function* answerBlank(state: InMode<Rejoining>, { nonce }: Rejoin, options: ReplicaOptions): Rejoins {
  if (options.founds && hasPromisedNothing(state)) yield* reply(Blank({ nonce }))
  return state
}

/** Takes an answer, and asks for the rest if there is more. */
export function* onRejoined(
  state: InMode<Rejoining>,
  { entries, first, hasMore, nonce, promised }: Rejoined,
  context: StepContext,
  rules: MultiPaxosRules,
): Rejoins {
  const { continued = {} } = state.mode
  const { members, from: { node } } = context
  // A repeated part must not make the replica ask for the rest again.
  if (nonce !== state.mode.nonce || first < restOf(continued, node)) return state
  const next = Slot.advance(first, entries.length)
  if (hasMore) {
    yield* setTimer("Rejoin", rules.electionTimeout)
    yield* reply(question(state.mode, next))
  }
  const skipped = first > restOf(continued, node) ? first : 0
  const mode = Rejoining({
    ...state.mode,
    ...hasMore
      ? { continued: { ...continued, [node]: next } }
      : { answered: include(members, state.mode.answered, node) },
    blank: state.mode.blank.filter((other) => other !== node),
    promised: Ballot.max(state.mode.promised, promised),
    reported: putHighest(Log.dropBefore(state.mode.reported, skipped), first, entries),
  })
  return yield* voteIfAllHaveAnswered({ ...state, mode }, context, rules)
}

/** Notes that another disk is empty too. */
export function* onBlank(
  state: InMode<Rejoining>,
  { nonce }: Blank,
  context: StepContext,
  rules: MultiPaxosRules,
): Rejoins {
  const { mode } = state
  const { members, from: { node } } = context
  if (!rules.founds || nonce !== mode.nonce || mode.answered.includes(node)) return state
  const noted = Rejoining({ ...mode, blank: include(members, mode.blank, node) })
  return yield* voteIfAllHaveAnswered({ ...state, mode: noted }, context, rules)
}

/** After the last answer the replica is whole: its promise and its log take the highest ballots from the answers. */
function* voteIfAllHaveAnswered(state: InMode<Rejoining>, context: StepContext, rules: MultiPaxosRules): Rejoins {
  const { mode } = state
  if (!hasAllOthers([...mode.answered, ...mode.blank], context) || mustLearn(state)) return state
  const isFirst = hasPromisedNothing(state) && Ballot.equals(mode.promised, Ballot.zero)
  // Some disks are empty although members have voted. The lost disks may have held the only copies.
  if (mode.blank.length > 0 && !isFirst) return state
  yield* emit(VoteRegained({}))
  yield* cancelTimer("Rejoin")
  yield* setTimer("Election", rules.electionTimeout)
  const reported = Log.slice(mode.reported, state.chosen, Log.endIndex(mode.reported))
  const log = putHighest(state.log, state.chosen, reported)
  const whole = yield* become({ ...state, log, whole: true, hasRejoined: true }, Follower({ leader: mode.leader }))
  return Ballot.isGreaterThan(mode.promised, state.promised)
    ? yield* stepDownAndWait(whole, mode.promised, rules)
    : whole
}

/** Hears a heartbeat. The replica must not confirm the leader, since it may have promised a later one, except in a pair. */
export function* onConfirm(
  state: InMode<Rejoining>,
  message: Confirm,
  context: StepContext,
  rules: MultiPaxosRules,
): Rejoins {
  const follower = yield* (isPair(context, rules) ? confirm : onHeartbeat)<ReplicaState, Internal>(
    state,
    message,
    context,
    rules,
  )
  const { chosen, mode } = follower
  invariant(mode._tag === "Rejoining", "a heartbeat has given the replica a vote")
  const rejoining = { ...follower, mode }
  const hasLearnedAll = chosen >= message.chosen && Ballot.equals(message.ballot, follower.promised)
  return yield* voteIfAllHaveAnswered(hasLearnedAll ? learnNoMore(rejoining) : rejoining, context, rules)
}

/** The leader is silent. The replica cannot stand in its place. */
export function* forgetLeader(state: InMode<Rejoining>): Rejoins {
  if (state.mode.leader === null) return state
  yield* emit(Leaderless({}))
  return { ...state, mode: { ...state.mode, leader: null } }
}
