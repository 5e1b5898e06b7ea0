/**
 * The normal case: pre-prepare, prepare and commit (section 4.2).
 *
 * @module
 */
import * as Log from "../../model/Log.ts"
import type { Signed } from "../../model/Signed.ts"
import { Slot } from "../../model/Slot.ts"
import { broadcastToPeers, emit } from "../../role/Command.ts"
import { digest, sign, verify } from "../../role/signing.ts"
import { type Action, type Context, leads, patienceOf, pipelineOf, primaryOf, quorumOf, role } from "./Action.ts"
import { type Batch, commandsOf, fits, isWellFormed } from "./Batch.ts"
import { certify, isAlike, isNews, tallied } from "./certificates.ts"
import { isInWindow } from "./checkpoints.ts"
import { proceed } from "./deciding.ts"
import { type Checked, Commit, Prepare, PrePrepare, Unchecked } from "./messages.ts"
import { caught } from "./peers.ts"
import { firstFree, hasOpenSlot, isActive, put, type State } from "./state.ts"
import { Accepted, type Placement, Prepared } from "./statements.ts"
import { suspect } from "./suspecting.ts"

/** Whether the replica has prepared a batch for the slot in its view. */
export const isPrepared = ({ view, votes }: State, slot: Slot): boolean =>
  Log.get(votes, slot)?.prepared?.[0].statement.view === view

/** Sends a commit once a quorum has accepted the same batch as this replica. */
function* commitIfPrepared(state: State, slot: Slot, context: Context): Action {
  const own = Log.get(state.votes, slot)
  if (own?.view !== state.view || isPrepared(state, slot)) return state
  const placement = { view: own.view, slot, digest: own.digest }
  const prepared = certify(state.prepares.filter(({ statement }) => isAlike(statement, placement)), context)
  if (prepared === undefined) return state
  const vote = yield* sign(Prepared(placement))
  yield* broadcastToPeers(role, Commit({ vote }))
  return { ...state, votes: Log.set(state.votes, slot, { ...own, prepared }), commits: tallied(state.commits, vote) }
}

/** Notes the replica's own vote for a batch, and goes on with the votes that have come before it. */
function* accept(state: State, vote: Signed<Accepted>, batch: Batch, context: Context): Action {
  const { digest, slot, view } = vote.statement
  const earlier = Log.get(state.votes, slot)
  // If the view has begun without an earlier batch, no quorum has prepared that one. So its certificate may go too.
  const isSame = earlier?.digest === digest
  const accepted: State = {
    ...state,
    log: isSame ? state.log : put(state.log, slot, batch, []),
    votes: put(state.votes, slot, { view, digest, prepared: isSame ? earlier.prepared : null }, null),
    prepares: tallied(state.prepares, vote),
  }
  return yield* proceed(yield* commitIfPrepared(accepted, slot, context), state.chosen, context)
}

/** The primary assigns a batch to a slot. */
export function* prePrepare(state: State, slot: Slot, batch: Batch, context: Context): Action {
  const vote = yield* sign(Accepted({ view: state.view, slot, digest: yield* digest(batch) }))
  yield* broadcastToPeers(role, PrePrepare({ vote, batch }))
  return yield* accept(state, vote, batch, context)
}

/** After this many idle heartbeats the primary orders a null request, to show that it still can. */
export const restOf = (context: Context): number => 10 * patienceOf(context)

/** The primary puts the waiting bundles into slots, as far as the pipeline and the watermarks allow. */
export function* order(state: State, context: Context): Action {
  const { chosen, idle, queue, votes } = state
  const isDue = queue.length > 0 || (idle >= restOf(context) && !hasOpenSlot(state))
  if (!isDue || !leads(state, context)) return state
  const slot = Math.max(chosen, firstFree(state), Log.endIndex(votes))
  if (slot >= chosen + pipelineOf(context) || !isInWindow(state, slot, context)) return state
  const bundles = queue.map(({ bundle }) => bundle)
  let count = 1
  while (count < bundles.length && fits(bundles.slice(0, count + 1), context.rules)) count++
  const rest = { ...state, queue: queue.slice(count) }
  return yield* order(yield* prePrepare(rest, Slot.make(slot), bundles.slice(0, count), context), context)
}

/** A backup votes for a pre-prepare that it has checked. */
function* prepare(state: State, { batch, vote: { statement } }: PrePrepare, context: Context): Action {
  const vote = yield* sign(statement)
  yield* broadcastToPeers(role, Prepare({ vote }))
  return yield* accept(state, vote, batch, context)
}

/** Whether a backup may still take a pre-prepare for this view and slot. It takes one at most. */
const isVacant = (state: State, { slot, view }: Placement, context: Context): boolean =>
  view === state.view && isActive(state) && isInWindow(state, slot, context) &&
  Log.get(state.votes, slot)?.view !== view && state.unchecked.every(({ vote }) => vote.statement.slot !== slot)

/** Whether the plan of the view allows a batch in a slot. It allows none below its checkpoint. */
const isPlanned = (state: State, { digest, slot }: Placement): boolean => {
  const plan = state.newView?.plan.statement
  return plan === undefined || slot >= firstFree(state) || plan.digests[slot - plan.first] === digest
}

/** A backup checks a pre-prepare. If the batch is new, its service may have to check the commands too. */
export function* onPrePrepare(state: State, message: PrePrepare, context: Context): Action {
  const { batch, vote } = message
  const { signer, statement } = vote
  if (signer !== context.from || signer !== primaryOf(state.view, context)) return state
  if (!isVacant(state, statement, context)) return state
  const isNew = statement.slot >= firstFree(state)
  const isValid = isPlanned(state, statement) && isWellFormed(batch) && (!isNew || fits(batch, context.rules)) &&
    (yield* verify(vote)) && (yield* digest(batch)) === statement.digest
  if (!isValid) {
    const what = "an invalid pre-prepare"
    return yield* suspect(yield* caught(state, context, what), context, `it has sent ${what}`)
  }
  const counted = { ...state, prepares: tallied(state.prepares, vote) }
  const commands = commandsOf(batch)
  if (!isNew || !context.rules.checks || commands.length === 0) return yield* prepare(counted, message, context)
  yield* emit(Unchecked({ ...statement, commands }))
  return yield* proceed({ ...counted, unchecked: [...state.unchecked, message] }, state.chosen, context)
}

/** A backup follows its service's verdict. It keeps a refused batch, since a quorum may commit that all the same. */
export function* onChecked(state: State, checked: Checked, context: Context): Action {
  const message = state.unchecked.find(({ vote }) => isAlike(vote.statement, checked))
  if (message === undefined) return state
  if (checked.refusal !== null) return yield* suspect(state, context, `a command of it was refused: ${checked.refusal}`)
  return yield* prepare({ ...state, unchecked: state.unchecked.filter((other) => other !== message) }, message, context)
}

/** Whether a vote may count soon. One for the next view can overtake the `NewView`. */
const isTimely = (state: State, { signer, statement }: Signed<Accepted | Prepared>, context: Context): boolean =>
  signer === context.from && statement.view <= state.view + 1 && isInWindow(state, statement.slot, context)

/** Counts a prepare. One that comes after the quorum is not even verified. */
export function* onPrepare(state: State, { vote }: Prepare, context: Context): Action {
  const { slot, view } = vote.statement
  const isNeeded = view > state.view || (view === state.view && !isPrepared(state, slot))
  if (!isNeeded || !isTimely(state, vote, context) || !isNews(state.prepares, vote)) return state
  if (!(yield* verify(vote))) return yield* caught(state, context, "a forged prepare")
  const counted = { ...state, prepares: tallied(state.prepares, vote) }
  return yield* proceed(yield* commitIfPrepared(counted, slot, context), state.chosen, context)
}

/** Counts a commit. Those of a view that the replica has left still decide their slot. */
export function* onCommit(state: State, { vote }: Commit, context: Context): Action {
  const isNeeded =
    state.commits.filter(({ statement }) => isAlike(statement, vote.statement)).length < quorumOf(context)
  if (!isNeeded || !isTimely(state, vote, context) || !isNews(state.commits, vote)) return state
  if (!(yield* verify(vote))) return yield* caught(state, context, "a forged commit")
  return yield* proceed({ ...state, commits: tallied(state.commits, vote) }, state.chosen, context)
}
