/**
 * Log replication in order: the leader sends entries and decides what a quorum holds, and its followers append them.
 *
 * @module
 */
import { Struct } from "effect"
import { invariant, violated } from "../../../internal/invariant.ts"
import type { Ballot } from "../../../model/Ballot.ts"
import * as Log from "../../../model/Log.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import * as Slot from "../../../model/Slot.ts"
import { broadcastToPeers, cancelTimer, emit, reply, send, setTimer } from "../../../role/Command.ts"
import type { StepContext } from "../../../role/Step.ts"
import type { Action, LogRules } from "../Action.ts"
import { sendParts, sentSlots } from "../catchUp.ts"
import { type Entry, entryAt, fitting, hasSameCommands } from "../Entry.ts"
import { Decided, Leading as Leads } from "../events.ts"
import { follow, stepDownAndWait } from "../following.ts"
import * as Heartbeats from "../heartbeat.ts"
import { CatchUp, Heartbeat } from "../messages.ts"
import { askersOf, decide, nextBatch } from "../proposals.ts"
import { chooses, type Counting, isPair, needsVotes } from "../quorums.ts"
import type { ReplicaOptions } from "../settings.ts"
import { type Askers, type LogState, newLead } from "../state.ts"
import { isOnItsWay, received, resendLost } from "../transfer.ts"
import {
  Append,
  Appended,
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
  context: StepContext,
  rules: Counting,
): Action<void, Append> {
  const unhurried = context.members.filter((member) => !mode.quorum.includes(member))
  yield* broadcastToPeers(context.self.role, append, { beforeSync: needsVotes(context, rules), unhurried })
}

/**
 * The usual rule `commits`. An entry of an earlier leader may still be replaced although a quorum holds it (Ongaro and
 * Ousterhout 2014, section 5.4.2).
 */
export const endsWithOwnEntry = ({ mode }: Leading<OrderedState>, { end }: Held): boolean => end > mode.from

const spread = <State extends OrderedState, Own>(
  state: Leading<State>,
  append: Append,
  context: StepContext,
  rules: LeaderRules<State, Own>,
): Action<void, Own | Append> => rules.spread?.(state, append, context) ?? sendToAll(state, append, context, rules)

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
  context: StepContext,
  rules: LeaderRules<State, Own>,
): Action<State, Own | Append> {
  const { members, self } = context
  const { chosen, pending } = state
  const ballot = rules.ballotOf(state, context)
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
  if (isOpen) yield* spread<State, Own>(leading, appendFrom(leading, chosen, ballot, rules), context, rules)
  else if (Log.isEmpty(pending)) yield* broadcastToPeers(self.role, Heartbeat({ ballot, chosen }))
  return yield* decideHeld(leading, context, rules)
}

/** Puts waiting proposals into slots, as long as the window has room. */
export function* fillSlots<State extends OrderedState, Own = never>(
  state: Leading<State>,
  context: StepContext,
  rules: LeaderRules<State, Own>,
): Action<Leading<State>, Own | Append> {
  let leading = state
  while (!Log.isEmpty(leading.pending) && Log.length(leading.mode.inFlight) < rules.window) {
    leading = yield* decideHeld(yield* fillSlot(leading, context, rules), context, rules)
  }
  return leading
}

/** Fills a slot, with a no-op if no command waits, unless the leader has an entry of its own already. */
export function* addOwnEntry<State extends OrderedState, Own = never>(
  state: Leading<State>,
  context: StepContext,
  rules: LeaderRules<State, Own>,
): Action<Leading<State>, Own | Append> {
  if (state.mode.from < Log.endIndex(state.log)) return state
  return yield* decideHeld(yield* fillSlot(state, context, rules), context, rules)
}

/** Puts as many waiting commands into the next slot as it may hold. */
function* fillSlot<State extends OrderedState, Own>(
  state: Leading<State>,
  context: StepContext,
  rules: LeaderRules<State, Own>,
): Action<Leading<State>, Own | Append> {
  const { chosen, log, mode } = state
  const ballot = rules.ballotOf(state, context)
  const first = Slot.Slot.make(Log.endIndex(log))
  const { pending, proposals } = nextBatch(state, rules)
  const entry = { ballot, commands: proposals.map(({ command }) => command) }
  const message = Append({ ballot, first, round: roundBefore(state, first), entries: [entry], chosen })
  yield* spread(state, message, context, rules)
  const inFlight = Log.append(mode.inFlight, { askers: askersOf(proposals) })
  return { ...state, log: Log.append(log, entry), pending, mode: { ...mode, inFlight } }
}

/** Notes how far a follower has come. */
export function* appended<State extends OrderedState>(
  state: Leading<State>,
  { ballot, end }: Appended,
  context: StepContext,
  rules: LeaderRules<State>,
): Action<Leading<State>> {
  const { mode } = state
  const index = context.members.indexOf(context.from.node)
  if (rules.compare(ballot, state) !== 0 || index < 0 || end <= endAt(mode.ends, index)) return state
  invariant(
    end <= Log.endIndex(state.log),
    () => `${context.from.node} holds the leader's slots below ${end}, but the leader's log is shorter`,
  )
  const noted: Leading<State> = { ...state, mode: { ...mode, ends: mode.ends.with(index, end) } }
  return yield* decideHeld(noted, context, rules)
}

/** Decides as much as a quorum holds and the rule `commits` allows. */
export function* decideHeld<State extends OrderedState>(
  state: Leading<State>,
  context: StepContext,
  rules: LeaderRules<State>,
): Action<Leading<State>> {
  const { log, mode } = state
  const { members, self } = context
  const { commits = endsWithOwnEntry } = rules
  const ends = members.map((member, index) =>
    member === self.node ? Slot.Slot.make(Log.endIndex(log)) : endAt(mode.ends, index)
  )
  for (const end of ends.toSorted((a, b) => b - a)) {
    if (end <= state.chosen) break
    const holders = members.filter((_, index) => endAt(ends, index) >= end)
    if (chooses(holders, context, rules) && commits(state, { end, holders })) {
      return yield* decide(state, { ...mode, quorum: holders }, end, context, rules)
    }
  }
  return state
}

/** Sends a heartbeat. Members that have lost entries in flight get them again. */
export function* broadcastHeartbeat<State extends OrderedState>(
  state: Leading<State>,
  context: StepContext,
  rules: OrderedRules<State>,
): Action<State, Append> {
  const { chosen, mode: { ends, overdue } } = state
  const { members } = context
  const ballot = rules.ballotOf(state, context)
  if (Heartbeats.hasLostQuorum(state.mode, rules)) return yield* stepDownAndWait<State>(state, ballot, rules)
  const repaired = yield* resendLost(state, context, rules, function* (to): Action<void, Append> {
    // Members that lack what is chosen learn that from the heartbeat, and ask.
    const end = Slot.Slot.make(Math.max(endAt(ends, members.indexOf(to.node)), chosen))
    if (end < overdue) yield* send(to, appendFrom(state, end, ballot, rules))
  })
  const leading = yield* Heartbeats.broadcastHeartbeat(repaired, context, rules)
  return { ...leading, mode: { ...leading.mode, quorum: members } }
}

/**
 * How many messages answer a follower. One that holds up a full window gets all of it. With one per round trip it would never
 * catch up: each slot that it lets through makes room for a new one, which it has to drop. With a window of two, that costs
 * one round trip, which is not worth the states that it would add to every explored world.
 */
const messagesFor = ({ chosen, mode }: Leading<OrderedState>, first: Slot.Slot, { window }: ReplicaOptions): number =>
  window > 2 && first >= chosen && Log.length(mode.inFlight) >= window ? window : 1

/** Sends a follower the entries that it asks for, or the snapshot if the log begins later. */
export function* answerCatchUp<State extends OrderedState>(
  state: Leading<State>,
  request: CatchUp,
  context: StepContext,
  rules: OrderedRules<State>,
): Action<Leading<State>, Append> {
  const { first } = request
  if (first >= Log.endIndex(state.log) || isOnItsWay(state, request, context)) return state
  if (first < Log.firstIndex(state.log)) return yield* sendParts(state, request, context, rules)
  let message = appendFrom(state, first, rules.ballotOf(state, context), rules)
  for (let left = messagesFor(state, first, rules); left > 1 && message.end !== undefined; left--) {
    // Without `end`, the follower does not ask for what is on its way.
    yield* reply(Struct.omit(message, ["end"]))
    message = appendFrom(state, Slot.advance(message.first, message.entries.length), message.ballot, rules)
  }
  yield* reply(message)
  return yield* sentSlots(state, { first, count: message.first + message.entries.length - first }, context, rules)
}

/** The members in the order in which they should take over: longest log first. */
export const successors = <State extends OrderedState>(
  { mode: { ends } }: Leading<State>,
  { members }: StepContext,
): ReadonlyArray<NodeId> =>
  members.map((member, index) => ({ member, end: endAt(ends, index) })).toSorted((a, b) => b.end - a.end)
    .map(({ member }) => member)

/** @deprecated Use `broadcastHeartbeat`. */
export const beat: typeof broadcastHeartbeat = broadcastHeartbeat

/** @deprecated Use `answerCatchUp`. */
export const teach: typeof answerCatchUp = answerCatchUp

/** @deprecated Use `successors`. */
export const heirs: typeof successors = successors

// ---------------------------------------------------------------------------------------------------------------------
// How a follower takes entries in order: only behind an entry that it shares with the leader ("In Search of an Understandable
// Consensus Algorithm", Ongaro and Ousterhout 2014, section 5.3).
//
// So two logs with an entry of the same round in a slot are the same up to that slot. An entry that differs from the leader's
// goes, and everything behind it goes too.

/** The log with these entries from slot `first` on, which is not beyond its end. No entry below `chosen` may differ. */
export const put = (
  log: Log.Log<Entry>,
  first: Slot.Slot,
  entries: ReadonlyArray<Entry>,
  chosen: number = 0,
): Log.Log<Entry> => {
  invariant(first <= Log.endIndex(log), () => `entries from slot ${first} on would leave a gap in the log`)
  let next = log
  for (const [offset, entry] of entries.entries()) {
    const slot = first + offset
    if (slot < Log.firstIndex(log)) continue
    const held = Log.get(next, slot)
    const { round } = entry.ballot
    if (held?.ballot.round === round) {
      invariant(hasSameCommands(held, entry), () => `round ${round} has two different entries for slot ${slot}`)
      continue
    }
    invariant(slot >= chosen, () => `slot ${slot} is decided, but an entry of round ${round} would replace it`)
    next = Log.append(held === undefined ? next : Log.truncateFrom(next, slot), entry)
  }
  return next
}

/** The slot below which a follower knows its log to be the same as the leader's. */
export const matchedEnd = ({ chosen, matched }: OrderedState): Slot.Slot => Slot.Slot.make(Math.max(matched, chosen))

/** Whether the entries follow one that the follower shares with the leader. */
export const continues = (follower: OrderedState, { first, round }: Append): boolean =>
  first <= matchedEnd(follower) || Log.get(follower.log, first - 1)?.ballot.round === round

/** The follower with entries that continue its log. */
export const withEntries = <State extends OrderedState>(follower: State, { entries, first }: Append): State => {
  const known = matchedEnd(follower)
  const matched = Slot.Slot.make(Math.max(known, first + entries.length))
  // Without progress this message was a duplicate. If the follower has asked for more, that question is still open.
  const asked = follower.asked && matched === known
  return { ...follower, log: put(follower.log, first, entries, follower.chosen), matched, asked }
}

/** Appends the leader's entries, and asks for those that are missing before or behind them. */
export function* append<State extends OrderedState, Own>(
  state: State,
  message: Append,
  context: StepContext,
  rules: LogRules<State, Own>,
): Action<State, Own | Appended> {
  const { ballot, chosen, end = chosen } = message
  if (rules.compare(ballot, state) < 0) return yield* rules.refuse(state)
  const follower = yield* follow(state, ballot, context, rules)
  if (!continues(follower, message)) {
    // One question is enough, however many messages have overtaken the missing one. Heartbeats repeat it.
    if (!follower.asked) yield* reply(CatchUp({ first: matchedEnd(follower), received: received(follower) }))
    return { ...follower, asked: true }
  }
  const extended = withEntries(follower, message)
  const { asked, matched } = extended
  // A replica that lost its disk may have voted for a later leader, so its copy must not count for this one.
  if (follower.mode._tag !== "Rejoining" || isPair(context, rules)) yield* reply(Appended({ ballot, end: matched }))
  const learned = yield* rules.learn(extended, ballot, chosen)
  if (asked || matched >= end) return learned
  yield* reply(CatchUp({ first: matched, received: received(learned) }))
  return { ...learned, asked: true }
}

/** The rule `learn` of an ordered log: decides the slots below `chosen`, as far as the log is known to match the leader's. */
export function* learn<State extends OrderedState>(state: State, chosen: Slot.Slot): Action<State> {
  const end = Math.min(chosen, state.matched)
  let slot = state.chosen
  for (; slot < end; slot = Slot.advance(slot)) {
    yield* emit(Decided({ slot, commands: entryAt(state.log, slot).commands }))
  }
  return slot === state.chosen ? state : { ...state, chosen: slot }
}
