/**
 * View changes (section 4.4).
 *
 * @module
 */
import * as Address from "../../model/Address.ts"
import * as Log from "../../model/Log.ts"
import type { Signed } from "../../model/Signed.ts"
import * as Slot from "../../model/Slot.ts"
import { broadcastToPeers, emit, send } from "../../role/Command.ts"
import { digest, sign, verify } from "../../role/signing.ts"
import { Following, Leaderless, Leading } from "../log/events.ts"
import {
  type Action,
  areSame,
  bySigner,
  caught,
  type Context,
  isProven,
  isQuorum,
  mayServe,
  primaryOf,
  quorumOf,
  role,
  serve,
} from "./Action.ts"
import { stabilize } from "./checkpoints.ts"
import {
  type Accepted,
  type Batch,
  Begun,
  endOf,
  FetchBatch,
  FetchedBatch,
  isWellFormed,
  Left,
  NewView,
  ViewChange,
  weightOf,
} from "./messages.ts"
import { prePrepare } from "./ordering.ts"
import { abandon, restartTimeout, wishOf } from "./requests.ts"
import { at, begunOf, firstFree, isActive, type State } from "./state.ts"

/** Reports who leads, if anybody does. */
export function* reportLeader(state: State, context: Context): Action {
  const ballot = { round: state.view, node: primaryOf(state.view, context) }
  if (!isActive(state)) yield* emit(Leaderless({}))
  else if (ballot.node === context.self) yield* emit(Leading({ ballot }))
  else yield* emit(Following({ ballot }))
  return state
}

/** The state with a view change that is valid. */
const collected = (state: State, change: Signed<Left>): State => ({
  ...state,
  changes: [...state.changes.filter(({ signer }) => signer !== change.signer), change].sort(bySigner),
})

/** Hands the primary of the next view what the replica has prepared. */
export function* sendViewChange(state: State, context: Context): Action {
  const { stable, view } = state
  const change = yield* sign(Left({ view, stable, prepared: context.rules.brings(state) }))
  const primary = primaryOf(view, context)
  if (primary === context.self) return collected(state, change)
  yield* send(Address.make(primary, role), ViewChange({ change }))
  return state
}

/** Stops voting in all views before this one. */
function* leave(state: State, view: number, context: Context): Action {
  return {
    ...yield* abandon(state, context),
    view,
    wish: Math.max(state.wish, view),
    unchecked: [],
    prepares: state.prepares.filter(({ statement }) => statement.view >= view),
    changes: state.changes.filter(({ statement }) => statement.view >= view),
    fetched: [],
    suspicion: null,
    failures: state.failures + 1,
  }
}

/** Leaves the view once a quorum wishes for a later one. Then f + 1 correct members do, and all others will join them. */
export function* changeView(state: State, context: Context): Action {
  const view = wishOf(state, context, context.rules.leaveAt(context.members.length))
  if (view <= state.view) return state
  const left = yield* reportLeader(yield* leave(state, view, context), context)
  return yield* sendViewChange(yield* restartTimeout(left, context), context)
}

/** The batch with this digest for an undecided slot, if the replica has it. */
const batchOf = (
  { fetched, log, votes }: State,
  { digest, slot }: Omit<Accepted, "_tag" | "view">,
): Batch | undefined =>
  Log.get(votes, slot)?.digest === digest ? at(log, slot) : fetched.find((one) => one.digest === digest)?.batch

/** The batches that a view change names, and that the new primary lacks. */
const missingOf = (state: State, { statement }: Signed<Left>): ReadonlyArray<Accepted> =>
  claimsOf(statement).filter((claim) => claim.slot >= state.chosen && batchOf(state, claim) === undefined)

/** Asks the sender of a view change for these batches. */
export function* fetchBatches(state: State, change: Signed<Left>): Action {
  for (const { digest, slot } of missingOf(state, change)) {
    yield* send(Address.make(change.signer, role), FetchBatch({ slot, digest }))
  }
  return state
}

/** Sends a batch that the replica has named in its view change. */
export function* onFetchBatch(state: State, wanted: FetchBatch, context: Context): Action {
  const batch = mayServe(state, context) ? batchOf(state, wanted) : undefined
  return batch === undefined ? state : yield* serve(state, context, FetchedBatch({ batch }), weightOf(batch))
}

/** Keeps a batch that was missing. */
export function* onFetchedBatch(state: State, { batch }: FetchedBatch): Action {
  const missing = state.changes.flatMap((change) => missingOf(state, change))
  if (missing.length === 0 || !isWellFormed(batch)) return state
  const found = { digest: yield* digest(batch), batch }
  return missing.some(({ digest }) => digest === found.digest)
    ? { ...state, fetched: [...state.fetched, found] }
    : state
}

function* isValid(change: Signed<Left>, context: Context): Action<boolean> {
  return (yield* verify(change)) && (yield* context.rules.isSound(change.statement, context))
}

/** The primary of a view that is about to begin collects a view change. */
export function* onViewChange(state: State, { change }: ViewChange, context: Context): Action {
  const { signer, statement: { view } } = change
  const isNear = view > begunOf(state) && view >= state.view && view <= state.wish + 1
  const isNews = state.changes.every((known) => known.signer !== signer || known.statement.view < view)
  if (signer !== context.from || primaryOf(view, context) !== context.self || !isNear || !isNews) return state
  return (yield* isValid(change, context))
    ? yield* fetchBatches(collected(state, change), change)
    : yield* caught(state, context, "an invalid view change")
}

/** Begins the replica's view. Nothing beyond its plan can have been decided in an earlier one, so those votes may go. */
function* begin(state: State, newView: NewView, context: Context): Action {
  const stable = stableOf(newView.changes.map(({ statement }) => statement))
  const next = { ...stable === null ? state : yield* stabilize(state, stable, context), newView }
  const end = Math.max(next.chosen, firstFree(next))
  const begun = {
    ...next,
    log: Log.truncateFrom(next.log, end),
    votes: Log.truncateFrom(next.votes, end),
    changes: next.changes.filter(({ statement }) => statement.view > next.view),
    fetched: [],
    idle: 0,
    stalled: 0,
  }
  return yield* restartTimeout(yield* reportLeader(begun, context), context)
}

/**
 * The primary begins its view once it has the view changes of a quorum. It counts only those whose checkpoint it has
 * reached and whose batches it holds. So a liar cannot stop it by keeping a batch to itself.
 */
export function* announce(state: State, context: Context): Action {
  if (isActive(state)) return state
  const changes = state.changes.filter((change) =>
    change.statement.view === state.view && endOf(change.statement.stable) <= state.chosen &&
    missingOf(state, change).length === 0
  ).slice(0, quorumOf(context))
  if (changes.length < quorumOf(context)) return state
  const plan = yield* context.rules.plan(state.view, changes.map(({ statement }) => statement), context)
  const newView = NewView({ plan: yield* sign(plan), changes })
  yield* broadcastToPeers(role, newView)
  let next = yield* begin(state, newView, context)
  for (const [offset, digest] of plan.digests.entries()) {
    const slot = Slot.advance(plan.first, offset)
    // Backups fetch the slots that are decided here. A batch that no view change names is the null request.
    if (slot >= next.chosen) next = yield* prePrepare(next, slot, batchOf(state, { slot, digest }) ?? [], context)
  }
  return next
}

/** Whether the plan of a view is its primary's, and follows from the valid view changes of a quorum. */
function* isJustified({ changes, plan }: NewView, context: Context): Action<boolean> {
  const { view } = plan.statement
  const isWhole = isQuorum(changes, context) && changes.every(({ statement }) => statement.view === view)
  if (!isWhole || plan.signer !== primaryOf(view, context) || !(yield* verify(plan))) return false
  for (const change of changes) if (!(yield* isValid(change, context))) return false
  return areSame(plan.statement, yield* context.rules.plan(view, changes.map(({ statement }) => statement), context))
}

/** A backup begins a view. It may have missed the view change, or several. */
export function* onNewView(state: State, newView: NewView, context: Context): Action {
  const { view } = newView.plan.statement
  if (view < state.view || view <= begunOf(state)) return state
  if (!(yield* isJustified(newView, context))) return yield* caught(state, context, "an invalid new view")
  return yield* begin(view > state.view ? yield* leave(state, view, context) : state, newView, context)
}

// ---------------------------------------------------------------------------------------------------------------------
// What a new view must take over from the earlier ones (section 4.4). The primary computes it, and each backup does so again.

/** The certificates of everything that a replica has prepared since its stable checkpoint. */
export const brings = ({ votes }: State): Left["prepared"] =>
  Array.from(votes).flatMap((vote) => vote === null || vote.prepared === null ? [] : [vote.prepared])

/** What a view change claims to be prepared. */
const claimsOf = ({ prepared }: Left): ReadonlyArray<Accepted> => prepared.map(([{ statement }]) => statement)

/**
 * Whether every certificate in a view change is valid. If not, its sender lies, and the whole view change does not count.
 * So an invalid certificate never competes with a valid one.
 */
export function* isSound(change: Left, context: Context): Action<boolean> {
  const { prepared, stable, view } = change
  const [low, { span }] = [endOf(stable), context.rules]
  const fits = ({ slot, view: earlier }: Accepted) => earlier < view && slot >= low && slot < low + span
  if (prepared.length > span || !claimsOf(change).every(fits)) return false
  for (const certificate of stable === null ? prepared : [stable, ...prepared]) {
    if (!(yield* isProven(certificate, context))) return false
  }
  return true
}

/** The latest of the stable checkpoints: min-s in the paper. */
const stableOf = (changes: ReadonlyArray<Left>): Left["stable"] =>
  changes.reduce((latest: Left["stable"], { stable }) => endOf(stable) > endOf(latest) ? stable : latest, null)

/** Each slot after that checkpoint gets the batch that was prepared in the latest view, or else a null request. */
export function* plan(view: number, changes: ReadonlyArray<Left>): Action<Begun> {
  const first = endOf(stableOf(changes))
  const claims = changes.flatMap(claimsOf).sort((one, other) => other.view - one.view)
  const end = Math.max(first, ...claims.map(({ slot }) => slot + 1))
  const none = yield* digest([])
  const digestAt = (slot: number) => claims.find((claim) => claim.slot === slot)?.digest ?? none
  return Begun({ view, first, digests: Array.from({ length: end - first }, (_, offset) => digestAt(first + offset)) })
}
