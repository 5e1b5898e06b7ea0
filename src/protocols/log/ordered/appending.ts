/**
 * How a follower takes entries in order: only behind an entry that it shares with the leader ("In Search of an Understandable
 * Consensus Algorithm", Ongaro and Ousterhout 2014, section 5.3).
 *
 * So two logs with an entry of the same round in a slot are the same up to that slot. An entry that differs from the leader's
 * goes, and everything behind it goes too.
 *
 * @module
 */
import * as Log from "../../../model/Log.ts"
import * as Slot from "../../../model/Slot.ts"
import { emit, reply } from "../../../role/Command.ts"
import { invariant } from "../../../role/invariant.ts"
import type { Situation } from "../../../role/Step.ts"
import type { Action, Rules } from "../Action.ts"
import { type Entry, entryAt, hasSameCommands } from "../Entry.ts"
import { Decided } from "../events.ts"
import { follow } from "../following.ts"
import { CatchUp } from "../messages.ts"
import { isPair } from "../pair.ts"
import { received } from "../transfer.ts"
import { type Append, Appended } from "./messages.ts"
import type { OrderedState } from "./state.ts"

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
  situation: Situation,
  rules: Rules<State, Own>,
): Action<State, Own | Appended> {
  const { ballot, chosen, end = chosen } = message
  if (rules.compare(ballot, state) < 0) return yield* rules.refuse(state)
  const follower = yield* follow(state, ballot, situation, rules)
  if (!continues(follower, message)) {
    // One question is enough, however many messages have overtaken the missing one. Heartbeats repeat it.
    if (!follower.asked) yield* reply(CatchUp({ first: matchedEnd(follower), received: received(follower) }))
    return { ...follower, asked: true }
  }
  const extended = withEntries(follower, message)
  const { asked, matched } = extended
  // A replica that lost its disk may have voted for a later leader, so its copy must not count for this one.
  if (follower.mode._tag !== "Rejoining" || isPair(situation, rules)) yield* reply(Appended({ ballot, end: matched }))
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
