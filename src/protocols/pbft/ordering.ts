/**
 * The normal case: pre-prepare, prepare and commit (section 4.2).
 *
 * @module
 */
import * as Log from "../../model/Log.ts"
import type { Signed } from "../../model/Signed.ts"
import * as Slot from "../../model/Slot.ts"
import { broadcastToPeers, emit } from "../../role/Command.ts"
import { digest, sign, verify } from "../../role/signing.ts"
import { Decided } from "../log/events.ts"
import {
  type Action,
  caught,
  certify,
  type Context,
  isAlike,
  isNews,
  leads,
  pipelineOf,
  primaryOf,
  quorumOf,
  role,
  tallied,
  timeoutBeatsOf,
} from "./Action.ts"
import { checkpoint, isInWindow, summaryOf } from "./checkpoints.ts"
import {
  Accepted,
  type Batch,
  type Checked,
  commandsOf,
  Commit,
  type Committed,
  endOf,
  fits,
  isWellFormed,
  Milestone,
  type Placement,
  Prepare,
  Prepared,
  PrePrepare,
  Unchecked,
  weightOf,
} from "./messages.ts"
import { answer, restartTimeout, suspect } from "./requests.ts"
import { at, firstFree, hasOpenSlot, isActive, put, type State } from "./state.ts"

/** Whether the replica has prepared a batch for the slot in its view. */
export const isPrepared = ({ view, votes }: State, slot: Slot.Slot): boolean =>
  Log.get(votes, slot)?.prepared?.[0].statement.view === view

/** Sends a commit once a quorum has accepted the same batch as this replica. */
function* commitIfPrepared(state: State, slot: Slot.Slot, context: Context): Action {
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
export function* prePrepare(state: State, slot: Slot.Slot, batch: Batch, context: Context): Action {
  const vote = yield* sign(Accepted({ view: state.view, slot, digest: yield* digest(batch) }))
  yield* broadcastToPeers(role, PrePrepare({ vote, batch }))
  return yield* accept(state, vote, batch, context)
}

/** After this many idle heartbeats the primary orders a null request, to show that it still can. */
export const maxIdleBeatsOf = (context: Context): number => 10 * timeoutBeatsOf(context)

/** The primary puts the waiting bundles into slots, as far as the pipeline and the watermarks allow. */
export function* order(state: State, context: Context): Action {
  const { chosen, idle, queue, votes } = state
  const isDue = queue.length > 0 || (idle >= maxIdleBeatsOf(context) && !hasOpenSlot(state))
  if (!isDue || !leads(state, context)) return state
  const slot = Math.max(chosen, firstFree(state), Log.endIndex(votes))
  if (slot >= chosen + pipelineOf(context) || !isInWindow(state, slot, context)) return state
  const bundles = queue.map(({ bundle }) => bundle)
  let count = 1
  while (count < bundles.length && fits(bundles.slice(0, count + 1), context.rules)) count++
  const rest = { ...state, queue: queue.slice(count) }
  return yield* order(yield* prePrepare(rest, Slot.Slot.make(slot), bundles.slice(0, count), context), context)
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

// ---------------------------------------------------------------------------------------------------------------------
// Decides slots in order. The paper says that a replica executes them (section 4.2).

/** Milestones are at least this far apart. */
const minSpacing = 4096

/** The greatest power of two that has a multiple in (before, after]. */
const spacingOf = (before: number, after: number): number => {
  let spacing = 1
  while (Math.floor(after / (2 * spacing)) > Math.floor(before / (2 * spacing))) spacing *= 2
  return spacing
}

export function* reportSlot({ log, proofs }: State, slot: Slot.Slot): Action<void> {
  const { spacing } = at(proofs, slot)
  if (spacing >= minSpacing) yield* emit(Milestone({ end: Slot.advance(slot), spacing }))
  yield* emit(Decided({ slot, commands: commandsOf(at(log, slot)) }))
}

/** Decides the next slot. */
export function* decide(state: State, { batch, commits }: Committed): Action {
  const { chosen: slot, votes } = state
  const [{ statement }] = commits
  const before = summaryOf(state, slot)
  const weight = before.weight + weightOf(batch)
  const history = yield* digest([before.history, statement.digest])
  const vote = Log.get(votes, slot)
  const isHeld = vote?.digest === statement.digest
  const next: State = {
    ...state,
    chosen: Slot.advance(slot),
    log: isHeld ? state.log : put(state.log, slot, batch, []),
    proofs: Log.append(state.proofs, { commits, history, weight, spacing: spacingOf(before.weight, weight) }),
    // A vote for another batch has lost for good.
    votes: isHeld || vote === undefined ? votes : Log.set(votes, slot, null),
  }
  yield* reportSlot(next, slot)
  return yield* answer(next, slot, batch)
}

/** The next slot, if a quorum has prepared a batch that the replica holds: committed-local in the paper. */
const nextCommitted = (state: State, context: Context): Committed | undefined => {
  const { chosen, log, unchecked, votes } = state
  const cast = state.commits.filter(({ statement }) => statement.slot === chosen)
  for (const { statement } of cast) {
    const commits = certify(cast.filter((other) => isAlike(other.statement, statement)), context)
    if (commits === undefined) continue
    const batch = Log.get(votes, chosen)?.digest === statement.digest
      ? at(log, chosen)
      : unchecked.find(({ vote }) => isAlike(vote.statement, statement))?.batch
    return batch && { batch, commits }
  }
}

/** Decides every slot that it can. If the replica is then beyond slot `since`, the primary has done its job. */
export function* proceed(state: State, since: Slot.Slot, context: Context): Action {
  let next = state
  for (let committed; (committed = nextCommitted(next, context)) !== undefined;) next = yield* decide(next, committed)
  const { chosen, incoming } = next
  if (chosen === since) return next
  next = {
    ...next,
    prepares: next.prepares.filter(({ statement }) => statement.slot >= chosen),
    commits: next.commits.filter(({ statement }) => statement.slot >= chosen),
    unchecked: next.unchecked.filter(({ vote }) => vote.statement.slot >= chosen),
    incoming: incoming !== null && endOf(incoming.manifest.certificate) > chosen ? incoming : null,
    idle: 0,
    stalled: 0,
  }
  // Slots of earlier views say nothing for a primary whose view has not begun.
  if (isActive(next)) next = yield* restartTimeout({ ...next, failures: 0 }, context)
  return yield* checkpoint(next, since, context)
}
