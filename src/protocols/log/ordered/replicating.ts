/**
 * How a leader fills the logs of its followers in order, and decides what a quorum holds.
 *
 * @module
 */
import type { Ballot } from "../../../model/Ballot.ts"
import * as Log from "../../../model/Log.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import * as Slot from "../../../model/Slot.ts"
import { broadcastToPeers, cancelTimer, emit, reply, send, setTimer } from "../../../role/Command.ts"
import { invariant, violated } from "../../../role/invariant.ts"
import type { Situation } from "../../../role/Step.ts"
import type { Action } from "../Action.ts"
import { sendParts, sentSlots } from "../catchUp.ts"
import { decide } from "../deciding.ts"
import { fitting } from "../Entry.ts"
import { Leading as Leads } from "../events.ts"
import { stepDownAndWait } from "../following.ts"
import * as Heartbeats from "../heartbeat.ts"
import { type CatchUp, Heartbeat } from "../messages.ts"
import { askersOf, nextBatch } from "../proposals.ts"
import { chooses, type Counting, needsVotes } from "../quorums.ts"
import type { ReplicaOptions } from "../ReplicaOptions.ts"
import { isOnItsWay, resendLost } from "../resending.ts"
import { type Askers, type LogState, newLead } from "../state.ts"
import { Append, type Appended } from "./messages.ts"
import {
  type Held,
  Leader,
  type LeaderRules,
  type Leading,
  noMatch,
  type OrderedRules,
  type OrderedState,
  roundBefore,
} from "./state.ts"

/**
 * The usual rule `spread`. The members that held the last decided slot suffice for the next one too, so the message to the
 * others need not hurry.
 *
 * New entries may leave before the leader's own log is synced: its own copy counts only once a follower has answered, which
 * the leader reads after the sync. But its vote for itself must be on disk, or it could lead twice in one round. It is on
 * disk once another member has voted for it. A leader that needs no other vote waits.
 */
export function* sendToAll(
  { mode }: Leading<OrderedState>,
  append: Append,
  situation: Situation,
  rules: Counting,
): Action<void, Append> {
  const unhurried = situation.members.filter((member) => !mode.quorum.includes(member))
  yield* broadcastToPeers(situation.self.role, append, { beforeSync: needsVotes(situation, rules), unhurried })
}

/**
 * The usual rule `commits`. An entry of an earlier leader may still be replaced although a quorum holds it (Ongaro and
 * Ousterhout 2014, section 5.4.2).
 */
export const endsWithOwnEntry = ({ mode }: Leading<OrderedState>, { end }: Held): boolean => end > mode.from

const spread = <State extends OrderedState, Own>(
  state: Leading<State>,
  append: Append,
  situation: Situation,
  rules: LeaderRules<State, Own>,
): Action<void, Own | Append> => rules.spread?.(state, append, situation) ?? sendToAll(state, append, situation, rules)

/** The end of what the member with this index has appended. */
export const endAt = (ends: ReadonlyArray<Slot.Slot>, index: number): Slot.Slot =>
  ends[index] ?? violated(`the leader counts ${ends.length} members, and none has the index ${index}`)

/** The entries from a slot on, as many as one message holds. If there are more, the message says so, and the follower asks. */
export const appendFrom = (state: LogState, first: Slot.Slot, ballot: Ballot, options: ReplicaOptions): Append => {
  const end = Slot.Slot.make(Log.endIndex(state.log))
  const entries = fitting(state.log, first, end, options)
  const more = first + entries.length < end ? { end } : {}
  return Append({ ballot, first, round: roundBefore(state, first), entries, chosen: state.chosen, ...more })
}

/**
 * Begins to lead. Entries of earlier leaders may be chosen already, and the new leader cannot know it. So it adds a no-op of
 * its own behind them: once a quorum holds that, everything before it is chosen too.
 */
export function* lead<State extends OrderedState, Own = never>(
  state: State,
  situation: Situation,
  rules: LeaderRules<State, Own>,
): Action<State, Own | Append> {
  const { members, self } = situation
  const { chosen, pending } = state
  const ballot = rules.ballotOf(state, situation)
  yield* cancelTimer("Election")
  yield* setTimer("Heartbeat", rules.heartbeatMs)
  yield* emit(Leads({ ballot }))
  const from = Slot.Slot.make(Log.endIndex(state.log))
  const isOpen = chosen < from
  const log = isOpen ? Log.append(state.log, { ballot, commands: [] }) : state.log
  const inFlight: Askers = Log.fromIterable(
    Log.slice(log, chosen, Log.endIndex(log)).map(() => ({ askers: [] })),
    chosen,
  )
  const ends = members.map(() => noMatch.matched)
  const mode = Leader({ inFlight, from, ends, quorum: members, overdue: chosen, ...newLead(self.node) })
  const leading = { ...yield* rules.become({ ...state, log }, mode), mode }
  if (isOpen) yield* spread<State, Own>(leading, appendFrom(leading, chosen, ballot, rules), situation, rules)
  else if (Log.isEmpty(pending)) yield* broadcastToPeers(self.role, Heartbeat({ ballot, chosen }))
  return yield* decideHeld(leading, situation, rules)
}

/** Puts waiting proposals into slots, as long as the window has room. */
export function* fillSlots<State extends OrderedState, Own = never>(
  state: Leading<State>,
  situation: Situation,
  rules: LeaderRules<State, Own>,
): Action<Leading<State>, Own | Append> {
  let leading = state
  while (!Log.isEmpty(leading.pending) && Log.length(leading.mode.inFlight) < rules.window) {
    leading = yield* decideHeld(yield* fillSlot(leading, situation, rules), situation, rules)
  }
  return leading
}

/** Fills a slot, with a no-op if no command waits, unless the leader has an entry of its own already. */
export function* addOwnEntry<State extends OrderedState, Own = never>(
  state: Leading<State>,
  situation: Situation,
  rules: LeaderRules<State, Own>,
): Action<Leading<State>, Own | Append> {
  if (state.mode.from < Log.endIndex(state.log)) return state
  return yield* decideHeld(yield* fillSlot(state, situation, rules), situation, rules)
}

/** Puts as many waiting commands into the next slot as it may hold. */
function* fillSlot<State extends OrderedState, Own>(
  state: Leading<State>,
  situation: Situation,
  rules: LeaderRules<State, Own>,
): Action<Leading<State>, Own | Append> {
  const { chosen, log, mode } = state
  const ballot = rules.ballotOf(state, situation)
  const first = Slot.Slot.make(Log.endIndex(log))
  const { pending, proposals } = nextBatch(state, rules)
  const entry = { ballot, commands: proposals.map(({ command }) => command) }
  const message = Append({ ballot, first, round: roundBefore(state, first), entries: [entry], chosen })
  yield* spread(state, message, situation, rules)
  const inFlight = Log.append(mode.inFlight, { askers: askersOf(proposals) })
  return { ...state, log: Log.append(log, entry), pending, mode: { ...mode, inFlight } }
}

/** Notes how far a follower has come. */
export function* appended<State extends OrderedState>(
  state: Leading<State>,
  { ballot, end }: Appended,
  situation: Situation,
  rules: LeaderRules<State>,
): Action<Leading<State>> {
  const { mode } = state
  const index = situation.members.indexOf(situation.from.node)
  if (rules.compare(ballot, state) !== 0 || index < 0 || end <= endAt(mode.ends, index)) return state
  invariant(
    end <= Log.endIndex(state.log),
    () => `${situation.from.node} holds the leader's slots below ${end}, but the leader's log is shorter`,
  )
  const noted: Leading<State> = { ...state, mode: { ...mode, ends: mode.ends.with(index, end) } }
  return yield* decideHeld(noted, situation, rules)
}

/** Decides as much as a quorum holds and the rule `commits` allows. */
export function* decideHeld<State extends OrderedState>(
  state: Leading<State>,
  situation: Situation,
  rules: LeaderRules<State>,
): Action<Leading<State>> {
  const { log, mode } = state
  const { members, self } = situation
  const { commits = endsWithOwnEntry } = rules
  const ends = members.map((member, index) =>
    member === self.node ? Slot.Slot.make(Log.endIndex(log)) : endAt(mode.ends, index)
  )
  for (const end of ends.toSorted((a, b) => b - a)) {
    if (end <= state.chosen) break
    const holders = members.filter((_, index) => endAt(ends, index) >= end)
    if (chooses(holders, situation, rules) && commits(state, { end, holders })) {
      return yield* decide(state, { ...mode, quorum: holders }, end, situation, rules)
    }
  }
  return state
}

/** Sends a heartbeat. Members that have lost entries in flight get them again. */
export function* beat<State extends OrderedState>(
  state: Leading<State>,
  situation: Situation,
  rules: OrderedRules<State>,
): Action<State, Append> {
  const { chosen, mode: { ends, overdue } } = state
  const { members } = situation
  const ballot = rules.ballotOf(state, situation)
  if (Heartbeats.hasLostQuorum(state.mode, rules)) return yield* stepDownAndWait<State>(state, ballot, rules)
  const repaired = yield* resendLost(state, situation, rules, function* (to): Action<void, Append> {
    // Members that lack what is chosen learn that from the heartbeat, and ask.
    const end = Slot.Slot.make(Math.max(endAt(ends, members.indexOf(to.node)), chosen))
    if (end < overdue) yield* send(to, appendFrom(state, end, ballot, rules))
  })
  const leading = yield* Heartbeats.beat(repaired, situation, rules)
  return { ...leading, mode: { ...leading.mode, quorum: members } }
}

/** Sends a follower the entries that it asks for, as many as one message holds, or the snapshot if the log begins later. */
export function* answerCatchUp<State extends OrderedState>(
  state: Leading<State>,
  request: CatchUp,
  situation: Situation,
  rules: OrderedRules<State>,
): Action<Leading<State>, Append> {
  const { first } = request
  if (first >= Log.endIndex(state.log) || isOnItsWay(state, request, situation)) return state
  if (first < Log.firstIndex(state.log)) return yield* sendParts(state, request, situation, rules)
  const message = appendFrom(state, first, rules.ballotOf(state, situation), rules)
  yield* reply(message)
  return yield* sentSlots(state, { first, count: message.entries.length }, situation, rules)
}

/** The members in the order in which they should take over: longest log first. */
export const successors = <State extends OrderedState>(
  { mode: { ends } }: Leading<State>,
  { members }: Situation,
): ReadonlyArray<NodeId> =>
  members.map((member, index) => ({ member, end: endAt(ends, index) })).toSorted((a, b) => b.end - a.end)
    .map(({ member }) => member)

/** @deprecated Use `answerCatchUp`. */
export const teach: typeof answerCatchUp = answerCatchUp

/** @deprecated Use `successors`. */
export const heirs: typeof successors = successors
