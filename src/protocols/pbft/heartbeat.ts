/**
 * Repeats what the network has lost, and what a restart has forgotten. The paper leaves both out.
 *
 * @module
 */
import * as Address from "../../model/Address.ts"
import * as Log from "../../model/Log.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as Slot from "../../model/Slot.ts"
import { send, setTimer } from "../../role/Command.ts"
import { sign } from "../../role/signing.ts"
import { type Action, type Context, leads, primaryOf, role } from "./Action.ts"
import { catchUp } from "./catchUp.ts"
import { isAlike, tallied } from "./certificates.ts"
import { checkpoint, isBeyond, vouch } from "./checkpoints.ts"
import { tellOfSlot } from "./deciding.ts"
import { Checkpoint, Commit, Prepare, PrePrepare, Stable, type Status } from "./messages.ts"
import { isPrepared, restOf } from "./ordering.ts"
import { mayServe, noted, peerOf, reachableOf, refreshed, serve } from "./peers.ts"
import { insist } from "./requests.ts"
import { tellOfSnapshot } from "./snapshots.ts"
import { at, begunOf, hasOpenSlot, isActive, type State } from "./state.ts"
import { Accepted, endOf, Prepared } from "./statements.ts"
import { bide, suspect, tellStatus, wait } from "./suspecting.ts"
import { fetchBatches, report, tellOfLeader } from "./viewChange.ts"

/** Signs the votes on the disk again. They are the same statements, so the replica does not contradict itself. */
function* recall(state: State): Action {
  let { commits, prepares } = state
  for (let slot = state.chosen; slot < Log.endIndex(state.votes); slot = Slot.advance(slot)) {
    const vote = Log.get(state.votes, slot)
    if (vote?.view !== state.view) continue
    const placement = { view: vote.view, slot, digest: vote.digest }
    prepares = tallied(prepares, yield* sign(Accepted(placement)))
    if (isPrepared(state, slot)) commits = tallied(commits, yield* sign(Prepared(placement)))
  }
  return { ...state, prepares, commits }
}

/** Reports what the disk holds, and goes on from there. */
export function* onStart(state: State, context: Context): Action {
  yield* tellOfSnapshot(state)
  for (let slot = Slot.Slot.make(Log.firstIndex(state.log)); slot < state.chosen; slot = Slot.advance(slot)) {
    yield* tellOfSlot(state, slot)
  }
  yield* setTimer("Heartbeat", context.rules.heartbeatMs)
  const waiting = yield* wait(yield* tellOfLeader(yield* recall(state), context), context)
  const next = yield* checkpoint(waiting, endOf(state.stable), context)
  return next.tentative === null ? next : yield* vouch(next, next.tentative.statement, context)
}

/** Whether to send batches again. They may be long and still on their way, so the pauses grow. */
const isTimeForBatches = ({ stalled }: State): boolean => stalled % 8 === 0 || stalled === 2 || stalled === 4

/** Sends a member the replica's votes for the open slots again. The primary adds the batches for which it has not voted. */
function* repeatVotes(state: State, node: NodeId, context: Context): Action<void> {
  const [to, { self }] = [Address.make(node, role), context]
  for (const vote of state.prepares.filter(({ signer }) => signer === self)) {
    yield* send(to, Prepare({ vote }))
    if (!leads(state, context) || !isTimeForBatches(state)) continue
    const hasVoted = state.prepares.some((other) => other.signer === node && isAlike(other.statement, vote.statement))
    if (!hasVoted) yield* send(to, PrePrepare({ vote, batch: at(state.log, vote.statement.slot) }))
  }
  for (const vote of state.commits) {
    if (vote.signer === self && vote.statement.view === state.view) yield* send(to, Commit({ vote }))
  }
}

/** The work of every heartbeat. */
export function* onHeartbeat(state: State, context: Context): Action {
  yield* setTimer("Heartbeat", context.rules.heartbeatMs)
  const told = yield* tellStatus(yield* bide(refreshed(state, context), context))
  const next = yield* catchUp(yield* insist(told, context), context)
  const counted = { ...next, idle: next.idle + 1, stalled: hasOpenSlot(next) ? next.stalled + 1 : 0 }
  const [reachable, primary] = [reachableOf(counted, context), primaryOf(counted.view, context)]
  if (isActive(counted)) {
    for (const node of counted.stalled < 2 ? [] : reachable) yield* repeatVotes(counted, node, context)
    return counted
  }
  for (const change of counted.changes) if (reachable.includes(change.signer)) yield* fetchBatches(counted, change)
  return primary === context.self || reachable.includes(primary) ? yield* report(counted, context) : counted
}

/** Sends a member the view and the checkpoints that its status lacks. */
function* fillIn(state: State, status: Status, context: Context): Action {
  const { checkpoints, newView, snapshot, stable } = state
  let next = state
  if (newView !== null && status.begun < begunOf(state)) {
    next = yield* serve(next, context, newView, 2 ** 18)
  }
  for (const certificate of new Set([stable, snapshot])) {
    if (certificate !== null && endOf(certificate) <= status.chosen && isBeyond(certificate[0].statement, status)) {
      next = yield* serve(next, context, Stable({ certificate }))
    }
  }
  for (const vote of checkpoints) {
    if (vote.signer === context.self && isBeyond(vote.statement, status)) {
      next = yield* serve(next, context, Checkpoint({ vote }))
    }
  }
  return next
}

/** A backup trusts a primary that is heard, as long as it owes no slot. */
function* hearPrimary(state: State, { begun, wish }: Status, context: Context): Action {
  if (wish > state.view) return yield* suspect(state, context, "it has resigned")
  const owesNothing = begun === state.view && isActive(state) && !hasOpenSlot(state) && state.idle < 2 * restOf(context)
  return owesNothing ? yield* wait(state, context) : state
}

/** Notes where another member stands. */
export function* onStatus(state: State, status: Status, context: Context): Action {
  const { from } = context
  const { chosen, suspects } = status
  const wish = Math.max(status.wish, peerOf(state, from, context).wish)
  const known = noted(state, context, { wish, isHeard: true, silence: 0, suspects, chosen })
  const next = mayServe(known, context) ? yield* fillIn(known, status, context) : known
  return from === primaryOf(next.view, context) ? yield* hearPrimary(next, status, context) : next
}
