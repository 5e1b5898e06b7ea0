/**
 * Checkpoints and watermarks (section 4.3).
 *
 * A frequent checkpoint names a chain of digests. It moves the watermarks, and lets a replica forget its votes. A rare one
 * also names a snapshot of the service, and lets the replica forget the slots.
 *
 * @module
 */
import { invariant, violated } from "../../internal/invariant.ts"
import * as Log from "../../model/Log.ts"
import type { Signed } from "../../model/Signed.ts"
import { advance, Slot } from "../../model/Slot.ts"
import * as Text from "../../model/Text.ts"
import { broadcastToPeers, emit } from "../../role/Command.ts"
import { digest, sign, verify } from "../../role/signing.ts"
import { maxCheckpointsPerMember } from "../limits.ts"
import { Snapshotted } from "../log/events.ts"
import type { Compact } from "../log/messages.ts"
import {
  type Action,
  areSame,
  bySigner,
  caught,
  certify,
  type Context,
  isProven,
  peerOf,
  reachableOf,
  role,
} from "./Action.ts"
import {
  type Certificate,
  Checkpoint,
  endOf,
  type Image,
  Outvoted,
  Reached,
  Reconciled,
  type Stable,
} from "./messages.ts"
import { at, put, type State } from "./state.ts"

/** Whether a slot is undecided, and below the high watermark. A replica keeps nothing for any other. */
export const isInWindow = ({ chosen, stable }: State, slot: number, { rules }: Context): boolean =>
  slot >= chosen && slot < endOf(stable) + rules.span

/** The history and the weight of the decided slots below `end`, which is not before the end of the stable snapshot. */
export const summaryOf = ({ proofs, snapshot }: State, end: Slot): Pick<Reached, "history" | "weight"> =>
  end > endOf(snapshot) ? at(proofs, end - 1) : snapshot === null ? { history: "", weight: 0 } : snapshot[0].statement

const statementAt = (state: State, end: Slot, image: Image | null): Reached => {
  const { history, weight } = summaryOf(state, end)
  return Reached({ end, history, weight, image })
}

/** Whether a checkpoint goes beyond those of its kind that are stable at a replica. */
export const isBeyond = ({ end, image }: Reached, ends: { readonly stable: Slot; readonly snapshot: Slot }): boolean =>
  end > (image === null ? ends.stable : ends.snapshot)

const isUnstable = ({ snapshot, stable }: State, statement: Reached): boolean =>
  isBeyond(statement, { stable: endOf(stable), snapshot: endOf(snapshot) })

/**
 * The first slot that a reachable member lacks, at most a window before `end`. A member that the primary leaves out must
 * fetch every slot, and a snapshot in their place would not tell it whether its requests were decided.
 */
const firstWanted = (state: State, end: Slot, context: Context): number => {
  const heard = reachableOf(state, context).map((node) => peerOf(state, node, context)).filter(({ isHeard }) => isHeard)
  return Math.max(end - context.rules.span, Math.min(end, ...heard.map(({ chosen }) => chosen)))
}

/**
 * The first slot to keep below a stable snapshot: `keep` slots before its end, or fewer if they outweigh a message. The
 * slots that a member still needs are kept either way.
 */
const firstKept = (state: State, { end, weight }: Reached, context: Context): number => {
  const [{ proofs }, { rules }] = [state, context]
  let first = Math.max(Log.firstIndex(proofs), end - rules.keep)
  while (first < end && weight - at(proofs, first).weight > rules.maxMessageLength) first++
  return Math.min(first, firstWanted(state, end, context))
}

const isTentative = ({ tentative }: State, statement: Reached): boolean =>
  tentative !== null && areSame(tentative.statement, statement)

/** Whether a statement would settle the replica's tentative snapshot, for it or against it. */
const judges = ({ outvotedAt, tentative }: State, { end, image }: Reached): boolean =>
  image !== null && end === tentative?.statement.end && end !== outvotedAt

/** Takes a proven checkpoint, unless the replica has not reached it yet. */
export function* stabilize(state: State, certificate: Certificate<Reached>, context: Context): Action {
  const [{ statement }] = certificate
  const { end } = statement
  if (end > state.chosen) return state
  let next = state
  if (end > endOf(state.stable)) {
    invariant(
      summaryOf(state, end).history === statement.history,
      `a quorum has decided other batches below slot ${end}, so more members lie than the cluster tolerates`,
    )
    next = { ...state, stable: certificate, votes: Log.dropBefore(state.votes, end) }
  }
  if (isTentative(state, statement)) {
    next = yield* promote(next, certificate, state.tentative?.dropsAll ? end : firstKept(state, statement, context))
  } else if (judges(state, statement)) {
    yield* emit(Outvoted({ end, quorum: certificate.map(({ signer }) => signer) }))
    next = { ...next, outvotedAt: end }
  }
  return { ...next, checkpoints: next.checkpoints.filter((vote) => isUnstable(next, vote.statement)) }
}

/** The checkpoints of the same member and kind. */
const rivalsOf = ({ checkpoints }: State, { signer, statement: { image } }: Signed<Reached>) =>
  checkpoints.filter((known) => known.signer === signer && (known.statement.image === null) === (image === null))

/** Counts a vote whose signature is valid. */
function* count(state: State, vote: Signed<Reached>, context: Context): Action {
  const rivals = rivalsOf(state, vote)
  const outdated = rivals.filter(({ statement }, index) =>
    statement.end === vote.statement.end || index <= rivals.length - maxCheckpointsPerMember
  )
  const checkpoints = [...state.checkpoints.filter((known) => !outdated.includes(known)), vote]
    .sort((one, other) => one.statement.end - other.statement.end || bySigner(one, other))
  const certificate = certify(checkpoints.filter(({ statement }) => areSame(statement, vote.statement)), context)
  const counted = { ...state, checkpoints }
  return certificate === undefined ? counted : yield* stabilize(counted, certificate, context)
}

/** Signs a checkpoint of this replica, and tells the others. */
export function* signCheckpoint(state: State, statement: Reached, context: Context): Action {
  const vote = yield* sign(statement)
  yield* broadcastToPeers(role, Checkpoint({ vote }))
  return yield* count(state, vote, context)
}

/** Signs the latest checkpoint beyond slot `since`, if the replica has passed one. */
export function* checkpoint(state: State, since: Slot, context: Context): Action {
  const end = advance(state.chosen, -(state.chosen % context.rules.checkpointInterval))
  const isDue = end > since && end > endOf(state.stable)
  return isDue ? yield* signCheckpoint(state, statementAt(state, end, null), context) : state
}

/** Counts the checkpoint of another member. */
export function* onCheckpoint(state: State, { vote }: Checkpoint, context: Context): Action {
  const { end } = vote.statement
  const rivals = rivalsOf(state, vote)
  const isNews = rivals.every(({ statement }) => statement.end !== end) &&
    rivals.filter(({ statement }) => statement.end > end).length < maxCheckpointsPerMember
  const isNear = isUnstable(state, vote.statement) && end <= state.chosen + context.rules.span
  if (vote.signer !== context.from || !isNews || !isNear) return state
  return (yield* verify(vote))
    ? yield* count(state, vote, context)
    : yield* caught(state, context, "a forged checkpoint")
}

/** Takes a stable checkpoint whose votes the replica has missed. */
export function* onStable(state: State, { certificate }: Stable, context: Context): Action {
  const [{ statement }] = certificate
  const helps = statement.end <= state.chosen && (statement.end > endOf(state.stable) || judges(state, statement))
  if (!helps) return state
  return (yield* isProven(certificate, context))
    ? yield* stabilize(state, certificate, context)
    : yield* caught(state, context, "a forged checkpoint")
}

/** Stores a snapshot of this node's service, a few parts at a time, and signs it once it is whole. */
export function* onCompact(state: State, { dropsAll = false, end, parts, upTo }: Compact, context: Context): Action {
  const latest = state.tentative === null ? endOf(state.snapshot) : state.tentative.statement.end
  // The service asks again. An incoming snapshot needs the same place, and covers more.
  if (end > state.chosen || end <= latest || state.incoming !== null) return state
  const first = nextOf(state)
  let next = state
  for (const [index, part] of parts.slice(0, upTo).entries()) {
    if (Log.get(next.parts, first + index) !== part) next = staged(next, index, part, yield* digest(Text.read(part)))
  }
  if (upTo !== undefined) return next
  const image = { parts: parts.length, digest: yield* digest(Log.slice(next.digests, first, first + parts.length)) }
  const statement = statementAt(state, end, image)
  return yield* signCheckpoint(
    yield* reportSnapshot({ ...next, tentative: { statement, dropsAll } }),
    statement,
    context,
  )
}

// ---------------------------------------------------------------------------------------------------------------------
// The parts of snapshots on a replica's disk: those of the stable one, and behind them those of the next.

/** The number of parts of the snapshot that a statement names. */
const countOf = ({ end, image }: Reached): number =>
  image?.parts ?? violated(`the checkpoint at slot ${end} names no snapshot`)

/** The index at which the parts of the next snapshot begin. */
export const nextOf = ({ parts, snapshot }: State): number =>
  Log.firstIndex(parts) + (snapshot === null ? 0 : countOf(snapshot[0].statement))

/** The state with a part of the next snapshot. It overwrites a tentative one. */
export const staged = (state: State, index: number, part: Text.Text, digest: string): State => ({
  ...state,
  tentative: null,
  parts: put(state.parts, nextOf(state) + index, part, ""),
  digests: put(state.digests, nextOf(state) + index, digest, ""),
})

/** Reports the latest snapshot, stable or not, and where the log begins. */
export function* reportSnapshot(state: State): Action {
  const { parts, snapshot, tentative } = state
  const next = nextOf(state)
  const texts = tentative === null
    ? Log.slice(parts, Log.firstIndex(parts), next)
    : Log.slice(parts, next, next + countOf(tentative.statement))
  const end = tentative === null ? endOf(snapshot) : tentative.statement.end
  yield* emit(Snapshotted({ first: Slot.make(Log.firstIndex(state.log)), end, parts: Text.lazily(texts) }))
  return state
}

/** Makes the next snapshot the stable one, and drops the slots below `first`. */
export function* promote(state: State, snapshot: Certificate<Reached>, first: number): Action {
  const next = nextOf(state)
  const only = <A>(log: Log.Log<A>) =>
    Log.dropBefore(Log.truncateFrom(log, next + countOf(snapshot[0].statement)), next)
  if (state.outvotedAt !== null) yield* emit(Reconciled({}))
  return yield* reportSnapshot({
    ...state,
    outvotedAt: null,
    snapshot,
    tentative: null,
    incoming: null,
    parts: only(state.parts),
    digests: only(state.digests),
    log: Log.dropBefore(state.log, first),
    proofs: Log.dropBefore(state.proofs, first),
  })
}
