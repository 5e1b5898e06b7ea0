/**
 * How a replica gets what it has missed: by state transfer (section 4.3), by retransmission, and from its own disk.
 *
 * @module
 */
import { knobs } from "../../internal/knobs.ts"
import * as Address from "../../model/Address.ts"
import * as Log from "../../model/Log.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as Slot from "../../model/Slot.ts"
import * as Text from "../../model/Text.ts"
import { randomInt, send, setTimer } from "../../role/Command.ts"
import { digest, sign } from "../../role/signing.ts"
import { maxFetchedSlots } from "../limits.ts"
import {
  type Action,
  caught,
  type Context,
  isAlike,
  isProven,
  leads,
  mayServe,
  noted,
  peerOf,
  primaryOf,
  reachableOf,
  refreshed,
  role,
  serve,
  tallied,
  timeoutBeatsOf,
} from "./Action.ts"
import { checkpoint, isBeyond, nextOf, promote, reportSnapshot, signCheckpoint, staged } from "./checkpoints.ts"
import {
  Accepted,
  Checkpoint,
  Commit,
  type Committed,
  endOf,
  Fetch,
  isWellFormed,
  Manifest,
  Parts,
  Prepare,
  Prepared,
  PrePrepare,
  Slots,
  Stable,
  type Status,
  weightOf,
} from "./messages.ts"
import { decide, isPrepared, maxIdleBeatsOf, proceed, reportSlot } from "./ordering.ts"
import { abandon, ageSuspicion, broadcastStatus, resendBundles, restartTimeout, suspect } from "./requests.ts"
import { at, begunOf, hasOpenSlot, isActive, type State } from "./state.ts"
import { fetchBatches, reportLeader, sendViewChange } from "./viewChange.ts"

// ---------------------------------------------------------------------------------------------------------------------
// A replica that lags fetches slots, or a snapshot, from any other member. It believes nothing of that member. Each
// slot comes with the commits of a quorum, and each part of a snapshot must have a digest that a quorum has signed.

/** Asks the replica's source for what it lacks. */
function* ask(state: State): Action {
  const { chosen, incoming, source } = state
  const receiving = incoming && { end: endOf(incoming.manifest.certificate), arrived: incoming.arrived }
  if (source !== null) yield* send(Address.make(source.node, role), Fetch({ first: chosen, receiving }))
  return state
}

const isSource = ({ source }: State, { from }: Context): boolean => source?.node === from

/**
 * At a heartbeat, a replica that lags turns to another source, unless its own is delivering. Even that one keeps its turn
 * only for an election timeout, since a liar may deliver slowly. The choice is random, so a liar cannot count on a turn.
 */
export function* catchUp(state: State, context: Context): Action {
  const { chosen, idle, source } = state
  const ahead = context.members.filter((node) => {
    const peer = peerOf(state, node, context)
    return peer.chosen > chosen && peer.muted === 0
  })
  if (ahead.length === 0) return { ...state, source: null }
  const timeoutBeats = timeoutBeatsOf(context)
  if (idle === 0 && (source === null || source.age < timeoutBeats)) {
    return { ...state, source: source && { ...source, age: source.age + 1 } }
  }
  const node = ahead[yield* randomInt(ahead.length)]
  // The others may have replaced the snapshot by now.
  const incoming = idle < timeoutBeats ? state.incoming : null
  return yield* ask({ ...state, incoming, source: node === undefined ? null : { node, age: 0 } })
}

function* serveSlots(state: State, first: number, context: Context): Action {
  const { chosen, log, proofs, stable } = state
  const end = Math.min(chosen, first + Math.min(maxFetchedSlots, context.rules.maxTransfer))
  const slots: Array<Committed> = []
  let weight = 0
  for (let slot = first; slot < end; slot++) {
    const batch = at(log, slot)
    if (slot > first && weight + weightOf(batch) > knobs.fullFetchLength) break
    slots.push({ batch, commits: at(proofs, slot).commits })
    weight += weightOf(batch)
  }
  const served = yield* serve(state, context, Slots({ slots, chosen }), weight)
  // With the checkpoint, the receiver's watermarks move too, and it can vote again.
  const isReached = stable !== null && endOf(stable) > first && endOf(stable) <= first + slots.length
  return isReached ? yield* serve(served, context, Stable({ certificate: stable })) : served
}

/** Answers with slots if the replica still has them, and otherwise with its stable snapshot. */
export function* onFetch(state: State, { first, receiving }: Fetch, context: Context): Action {
  const { chosen, digests, log, snapshot } = state
  if (first >= chosen || !mayServe(state, context)) return state
  if (snapshot === null || first >= Log.firstIndex(log)) return yield* serveSlots(state, first, context)
  const [start, end] = [Log.firstIndex(digests), nextOf(state)]
  if (receiving?.end !== endOf(snapshot)) {
    const manifest = Manifest({ certificate: snapshot, digests: Log.slice(digests, start, end) })
    return yield* serve(state, context, manifest, 64 * (end - start))
  }
  const from = Math.min(start + receiving.arrived, end)
  const parts = Log.slice(state.parts, from, Math.min(from + context.rules.maxParts, end)).map(Text.read)
  const length = parts.reduce((sum, part) => sum + part.length, 0)
  return yield* serve(state, context, Parts({ end: receiving.end, index: receiving.arrived, parts }), length)
}

/** Decides the slots that come with their proofs. */
export function* onSlots(state: State, { chosen, slots }: Slots, context: Context): Action {
  let next = state
  for (const committed of slots.slice(0, maxFetchedSlots)) {
    const { batch, commits } = committed
    const [{ statement }] = commits
    if (statement.slot !== next.chosen) continue
    if (!isWellFormed(batch) || (yield* digest(batch)) !== statement.digest || !(yield* isProven(commits, context))) {
      return yield* proceed(yield* caught(next, context, "a forged slot"), state.chosen, context)
    }
    next = yield* decide(next, committed)
  }
  next = yield* proceed(next, state.chosen, context)
  return isSource(next, context) && next.chosen > state.chosen && next.chosen < chosen ? yield* ask(next) : next
}

/** Begins to receive a snapshot that a quorum has signed. */
export function* onManifest(state: State, manifest: Manifest, context: Context): Action {
  const { certificate, digests } = manifest
  const [{ statement: { end, image } }] = certificate
  if (!isSource(state, context) || state.incoming !== null || end <= state.chosen) return state
  const isValid = (yield* isProven(certificate, context)) && image?.digest === (yield* digest(digests))
  return isValid
    ? yield* ask({ ...state, incoming: { manifest, arrived: 0 }, idle: 0 })
    : yield* caught(state, context, "a forged snapshot")
}

/** Replaces the log with a snapshot whose parts have all arrived. */
function* install(state: State, { certificate }: Manifest, context: Context): Action {
  const end = endOf(certificate)
  // The snapshot may cover requests of this node, which must not be repeated.
  const moved = {
    ...yield* abandon(state, context),
    chosen: end,
    stable: certificate,
    votes: Log.dropBefore(state.votes, end),
  }
  return yield* proceed(yield* promote(moved, certificate, end), state.chosen, context)
}

/** Stores the next parts of the incoming snapshot. */
export function* onParts(state: State, { end, index, parts }: Parts, context: Context): Action {
  const { incoming } = state
  if (incoming?.arrived !== index || endOf(incoming.manifest.certificate) !== end || parts.length === 0) return state
  const { manifest } = incoming
  let next = state
  for (const [offset, part] of parts.entries()) {
    const found = yield* digest(part)
    if (found !== manifest.digests[index + offset]) return yield* caught(state, context, "a forged part of a snapshot")
    next = staged(next, index + offset, Text.of(part), found)
  }
  const arrived = index + parts.length
  if (arrived === manifest.digests.length) return yield* ask(yield* install(next, manifest, context))
  next = { ...next, incoming: { manifest, arrived }, idle: 0 }
  // A replica that is this far behind cannot judge the primary.
  return yield* ask(isActive(next) ? yield* restartTimeout(next, context) : next)
}

// ---------------------------------------------------------------------------------------------------------------------
// Repeats what the network has lost, and what a restart has forgotten. The paper leaves both out.

/** Signs the votes on the disk again. They are the same statements, so the replica does not contradict itself. */
function* signVotesAgain(state: State): Action {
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
  yield* reportSnapshot(state)
  for (let slot = Slot.Slot.make(Log.firstIndex(state.log)); slot < state.chosen; slot = Slot.advance(slot)) {
    yield* reportSlot(state, slot)
  }
  yield* setTimer("Heartbeat", context.rules.heartbeatMs)
  const waiting = yield* restartTimeout(yield* reportLeader(yield* signVotesAgain(state), context), context)
  const next = yield* checkpoint(waiting, endOf(state.stable), context)
  return next.tentative === null ? next : yield* signCheckpoint(next, next.tentative.statement, context)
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
  const told = yield* broadcastStatus(yield* ageSuspicion(refreshed(state, context), context))
  const next = yield* catchUp(yield* resendBundles(told, context), context)
  const counted = { ...next, idle: next.idle + 1, stalled: hasOpenSlot(next) ? next.stalled + 1 : 0 }
  const [reachable, primary] = [reachableOf(counted, context), primaryOf(counted.view, context)]
  if (isActive(counted)) {
    for (const node of counted.stalled < 2 ? [] : reachable) yield* repeatVotes(counted, node, context)
    return counted
  }
  for (const change of counted.changes) if (reachable.includes(change.signer)) yield* fetchBatches(counted, change)
  return primary === context.self || reachable.includes(primary) ? yield* sendViewChange(counted, context) : counted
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
  const owesNothing = begun === state.view && isActive(state) && !hasOpenSlot(state) &&
    state.idle < 2 * maxIdleBeatsOf(context)
  return owesNothing ? yield* restartTimeout(state, context) : state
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
