/**
 * When a replica wants another primary (sections 4.4 and 4.5.2).
 *
 * A replica first only suspects, and forgives a primary that works again. So the mishaps of single backups do not add up. If
 * f + 1 members suspect at once, it wishes for the next view. Others may leave their view on that word, so it never takes a
 * wish back. It goes on voting until a quorum shares the wish.
 *
 * @module
 */
import { broadcastToPeers, cancelTimer, emit, setTimer } from "../../role/Command.ts"
import { type Action, type Context, leads, patienceOf, primaryOf, quorumOf, role } from "./Action.ts"
import { Status, Suspected } from "./messages.ts"
import { peerOf } from "./peers.ts"
import { begunOf, type State } from "./state.ts"
import { endOf } from "./statements.ts"

/** The first view whose primary the replica does not suspect. */
const trustedOf = ({ suspicion, view, wish }: State): number => Math.max(wish, suspicion === null ? view : view + 1)

/** Tells the others where the replica stands. */
export function* tellStatus(state: State): Action {
  const { chosen, snapshot, stable, wish } = state
  const ends = { chosen, stable: endOf(stable), snapshot: endOf(snapshot) }
  yield* broadcastToPeers(role, Status({ begun: begunOf(state), wish, suspects: trustedOf(state), ...ends }))
  return state
}

/** A suspicion lasts at least this many election timeouts. The other backups need that time to find the same fault. */
const timeoutsPerSuspicion = 4

/** Suspects the primary for a while, and after that until it does its job. */
export function* suspect(state: State, context: Context, reason: string): Action {
  if (state.wish > state.view) return state
  const suspecting = { ...state, suspicion: timeoutsPerSuspicion * patienceOf(context) }
  if (state.suspicion !== null) return suspecting
  yield* emit(Suspected({ primary: primaryOf(state.view, context), reason }))
  return yield* tellStatus(suspecting)
}

/** A timeout doubles at most this often. */
const mostDoublings = 4

/** By how much the timeouts have grown. They double with each further view in which nothing is decided. */
export const growthOf = ({ failures }: State): number => 2 ** Math.min(Math.max(0, failures - 1), mostDoublings)

/** Gives the primary another timeout, and drops a suspicion that has had its time. */
export function* wait(state: State, context: Context): Action {
  const { maxMs, minMs } = context.rules.electionTimeout
  const growth = growthOf(state)
  if (leads(state, context)) yield* cancelTimer("Election")
  else yield* setTimer("Election", { minMs: minMs * growth, maxMs: maxMs * growth })
  return state.suspicion === 0 ? { ...state, suspicion: null } : state
}

/** Links open late. So after a start, a replica cannot judge the primary until it has heard it, or a quorum without it. */
const canJudge = (state: State, context: Context): boolean => {
  const heard = context.members.filter((node) => node === context.self || peerOf(state, node, context).isHeard)
  return heard.includes(primaryOf(state.view, context)) || heard.length >= quorumOf(context)
}

/** At a heartbeat, a suspicion ages, and a replica that cannot judge yet puts off its timeout. */
export function* bide(state: State, context: Context): Action {
  const aged = { ...state, suspicion: state.suspicion === null ? null : Math.max(0, state.suspicion - 1) }
  return canJudge(state, context) ? aged : yield* wait(aged, context)
}

/** The highest view that this many members name or exceed. */
const sharedBy = (count: number, own: number, ofPeers: ReadonlyArray<number>, { members, self }: Context): number =>
  Math.min(...ofPeers.with(members.indexOf(self), own).sort((one, other) => other - one).slice(0, count))

/** The highest view that this many members wish for or beyond. */
export const wishOf = ({ peers, wish }: State, context: Context, count: number): number =>
  sharedBy(count, wish, peers.map((peer) => peer.wish), context)

/** Wishes for a later view once f + 1 members suspect, since one of them is correct. A wish counts as a suspicion. */
export function* join(state: State, context: Context): Action {
  const ofPeers = state.peers.map(({ suspects, wish }) => Math.max(suspects, wish))
  const wish = sharedBy(context.rules.joinAt(context.members.length), trustedOf(state), ofPeers, context)
  return wish > state.wish ? yield* tellStatus({ ...state, wish }) : state
}
