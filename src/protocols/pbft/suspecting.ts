/**
 * When a replica wants another primary (sections 4.4 and 4.5.2).
 *
 * A suspicion is only a wish. The replica goes on voting until a quorum shares it, so one that suspects alone loses nothing.
 *
 * @module
 */
import { broadcastToPeers, cancelTimer, emit, setTimer } from "../../role/Command.ts"
import { type Action, type Context, leads, primaryOf, role } from "./Action.ts"
import { Status, Suspected } from "./messages.ts"
import { begunOf, type State } from "./state.ts"
import { endOf } from "./statements.ts"

/** Tells the others where the replica stands. */
export function* tellStatus(state: State): Action {
  const { chosen, snapshot, stable, wish } = state
  const status = Status({ begun: begunOf(state), wish, chosen, stable: endOf(stable), snapshot: endOf(snapshot) })
  yield* broadcastToPeers(role, status)
  return state
}

/** Wishes for the next view. */
export function* suspect(state: State, context: Context, reason: string): Action {
  if (state.wish > state.view) return state
  yield* emit(Suspected({ primary: primaryOf(state.view, context), reason }))
  return yield* tellStatus({ ...state, wish: state.view + 1 })
}

/** A timeout doubles at most this often. */
const mostDoublings = 4

/** By how much the timeouts have grown. They double with each further view in which nothing is decided. */
export const growthOf = ({ failures }: State): number => 2 ** Math.min(Math.max(0, failures - 1), mostDoublings)

/** Gives the primary another timeout. */
export function* wait(state: State, context: Context): Action {
  const { maxMs, minMs } = context.rules.electionTimeout
  const growth = growthOf(state)
  if (leads(state, context)) yield* cancelTimer("Election")
  else yield* setTimer("Election", { minMs: minMs * growth, maxMs: maxMs * growth })
  return state
}

/** The highest view that this many members wish for or beyond. */
export const wishOf = ({ peers, wish }: State, { members, self }: Context, count: number): number => {
  const wishes = peers.map((peer, index) => members[index] === self ? wish : peer.wish)
  return Math.min(...wishes.sort((one, other) => other - one).slice(0, count))
}

/** Shares the wish of f + 1 members, since one of them is correct. */
export function* join(state: State, context: Context): Action {
  const wish = wishOf(state, context, context.rules.joinAt(context.members.length))
  return wish > state.wish ? yield* tellStatus({ ...state, wish }) : state
}
