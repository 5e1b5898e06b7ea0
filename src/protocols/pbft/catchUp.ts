/**
 * A replica that lags fetches slots, or a snapshot, from any other member (section 4.3).
 *
 * It believes nothing of that member. Each slot comes with the commits of a quorum, and each part of a snapshot must have
 * a digest that a quorum has signed.
 *
 * @module
 */
import * as Address from "../../model/Address.ts"
import * as Log from "../../model/Log.ts"
import * as Text from "../../model/Text.ts"
import { randomInt, send } from "../../role/Command.ts"
import { digest } from "../../role/signing.ts"
import { type Action, type Context, patienceOf, role } from "./Action.ts"
import { isWellFormed, weightOf } from "./Batch.ts"
import { isProven } from "./certificates.ts"
import { decide, proceed } from "./deciding.ts"
import { type Committed, Fetch, Manifest, Parts, Slots, Stable } from "./messages.ts"
import { caught, mayServe, peerOf, serve } from "./peers.ts"
import { abandon } from "./requests.ts"
import { nextOf, promote, staged } from "./snapshots.ts"
import { at, isActive, type State } from "./state.ts"
import { endOf } from "./statements.ts"
import { wait } from "./suspecting.ts"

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
  const patience = patienceOf(context)
  if (idle === 0 && (source === null || source.age < patience)) {
    return { ...state, source: source && { ...source, age: source.age + 1 } }
  }
  const node = ahead[yield* randomInt(ahead.length)]
  // The others may have replaced the snapshot by now.
  const incoming = idle < patience ? state.incoming : null
  return yield* ask({ ...state, incoming, source: node === undefined ? null : { node, age: 0 } })
}

/** The most slots in one answer, and the weight at which it is full. Checking it must not stop the receiver for long. */
const [mostSlots, fullWeight] = [64, 2 ** 18]

function* serveSlots(state: State, first: number, context: Context): Action {
  const { chosen, log, proofs, stable } = state
  const end = Math.min(chosen, first + Math.min(mostSlots, context.rules.maxTransfer))
  const slots: Array<Committed> = []
  let weight = 0
  for (let slot = first; slot < end; slot++) {
    const batch = at(log, slot)
    if (slot > first && weight + weightOf(batch) > fullWeight) break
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
  for (const committed of slots.slice(0, mostSlots)) {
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
  return yield* ask(isActive(next) ? yield* wait(next, context) : next)
}
