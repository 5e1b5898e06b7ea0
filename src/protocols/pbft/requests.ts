/**
 * The requests of a replica's own node, on their way into the log (section 4.1), and the suspicion of a primary that
 * makes no progress.
 *
 * The replica believes no answer of another node. It answers its client when it finds the request in a slot that it has
 * decided itself. A read is a request without a command. If a request is overdue, the replica asks all backups to pass it
 * on. They suspect a primary that still leaves it out.
 *
 * @module
 */
import * as Address from "../../model/Address.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import * as Log from "../../model/Log.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as Slot from "../../model/Slot.ts"
import { broadcastToPeers, cancelTimer, emit, send, setTimer } from "../../role/Command.ts"
import { sign } from "../../role/signing.ts"
import {
  ProposalRefused,
  ProposalsDecided,
  ProposalsUnresolved,
  type Propose,
  ReadAt,
  type Withdraw,
} from "../log/messages.ts"
import {
  type Action,
  type Context,
  leads,
  peerOf,
  pipelineOf,
  primaryOf,
  quorumOf,
  role,
  timeoutBeatsOf,
} from "./Action.ts"
import {
  Asked,
  type Batch,
  type Bundle,
  commandsOf,
  endOf,
  fits,
  indexOf,
  isWellFormed,
  Request,
  Status,
  Suspected,
} from "./messages.ts"
import { begunOf, isActive, type Sent, type State } from "./state.ts"

/** Lets a proposal wait for the next bundle. */
export function* onPropose(state: State, proposal: Propose, context: Context): Action {
  const { checks, maxPending } = context.rules
  const mayPropose = !checks || leads(state, context)
  if (mayPropose && Log.length(state.waiting) < maxPending) {
    return { ...state, waiting: Log.append(state.waiting, proposal) }
  }
  const reason = mayPropose && isActive(state) ? "Overloaded" : "NoLeader"
  yield* send(proposal.client, ProposalRefused({ request: proposal.request, reason }))
  return state
}

/** Forgets the waiting proposals that the client has given up. */
export const withdrawn = (state: State, { upTo }: Withdraw): State => ({
  ...state,
  waiting: Log.fromIterable(Array.from(state.waiting).filter(({ request }) => request > upTo)),
})

const requestOf = ({ chosen, view }: State, bundle: Bundle): Request => Request({ view, since: chosen, bundle })

/** Whether the replica may submit another bundle of this node. */
const hasRoom = ({ sent }: State, node: NodeId, context: Context): boolean =>
  sent.filter((one) => one.node === node).length < pipelineOf(context)

/** Gives a bundle to the primary, and remembers it until it is decided. */
function* submit(state: State, sent: Sent, context: Context): Action {
  const [{ bundle }, primary] = [sent, primaryOf(state.view, context)]
  const next = { ...state, sent: [...state.sent, sent] }
  if (primary === context.self) return { ...next, queue: [...state.queue, { node: primary, bundle }] }
  yield* send(Address.make(primary, role), requestOf(state, bundle))
  return next
}

/** Bundles the waiting requests, as far as the pipeline has room. */
export function* bundle(state: State, context: Context): Action {
  const { rules: { maxBatch, maxMessageLength }, self } = context
  const { read, waiting } = state
  if (!isActive(state) || (Log.isEmpty(waiting) && read === null)) return state
  if (!hasRoom(state, self, context)) return state
  const first = Log.firstIndex(waiting)
  const next = Log.slice(waiting, first, first + maxBatch)
  const count = JsonLength.fitting(next, ({ command }) => JsonLength.of(command), maxMessageLength)
  const proposals = next.slice(0, count)
  // If the primary could guess the ticket, it could order a read before the client has asked.
  const asked = Asked({ proposal: proposals[0]?.request ?? null, read: read?.request ?? null })
  const own = { ticket: (yield* sign(asked)).signature, commands: proposals.map(({ command }) => command) }
  const rest = { ...state, waiting: Log.dropBefore(waiting, first + count), read: null }
  return yield* bundle(yield* submit(rest, { node: self, bundle: own, proposals, read, age: 0 }, context), context)
}

/** Whether the log holds a bundle in a slot from `since` on, decided or not. */
const holds = ({ log }: State, since: number, bundle: Bundle): boolean =>
  indexOf(Log.slice(log, since, Log.endIndex(log)).flat(), bundle) >= 0

/** Whether a request may have a slot, and has none yet. If its sender lags too far to tell, it has to catch up first. */
const isOpen = (state: State, { bundle, since, view }: Request, { rules }: Context): boolean =>
  view === state.view && isActive(state) && since >= Math.max(Log.firstIndex(state.log), state.chosen - rules.span) &&
  !(rules.checks && bundle.commands.length > 0) && isWellFormed([bundle]) && fits([bundle], rules) &&
  !holds(state, since, bundle)

/** The primary queues a backup's bundle, and a backup passes it on. Each member has its own share of their room. */
export function* onRequest(state: State, request: Request, context: Context): Action {
  const [{ bundle }, { from: node }] = [request, context]
  if (!leads(state, context)) {
    const isTaken = hasRoom(state, node, context) && isOpen(state, request, context) &&
      indexOf(state.sent.map((one) => one.bundle), bundle) < 0
    return isTaken ? yield* submit(state, { node, bundle, proposals: [], read: null, age: 0 }, context) : state
  }
  const isTaken = state.queue.filter((one) => one.node === node).length < 2 * pipelineOf(context) &&
    isOpen(state, request, context) && indexOf(state.queue.map((one) => one.bundle), bundle) < 0
  return isTaken ? { ...state, queue: [...state.queue, { node, bundle }] } : state
}

/** Answers the requests of this node that a decided slot holds. */
export function* answer(state: State, slot: Slot.Slot, batch: Batch): Action {
  const sent: Array<Sent> = []
  for (const one of state.sent) {
    const { bundle, proposals, read } = one
    const place = indexOf(batch, bundle)
    if (place < 0) {
      sent.push(one)
      continue
    }
    const offset = commandsOf(batch.slice(0, place)).length
    const requests = proposals.map(({ request }, index) => ({ request, index: offset + index }))
    if (proposals[0] !== undefined) yield* send(proposals[0].client, ProposalsDecided({ slot, requests }))
    if (read !== null) yield* send(read.client, ReadAt({ slot: Slot.advance(slot), requests: [read.request] }))
  }
  return { ...state, sent }
}

/** Gives up the bundles that are on their way. They may be decided or not. The node repeats its reads by itself. */
export function* abandon(state: State, { rules }: Context): Action {
  // A service may check the time of a command. One that has waited through a view change would depose the next primary.
  const waiting = rules.checks ? Log.empty() : state.waiting
  const lost = [...state.sent.flatMap(({ proposals }) => proposals), ...rules.checks ? state.waiting : []]
  const requests = lost.map(({ request }) => request)
  if (lost[0] !== undefined) yield* send(lost[0].client, ProposalsUnresolved({ requests }))
  return { ...state, waiting, sent: [], queue: [] }
}

/**
 * At a heartbeat, a backup repeats the bundles that have no slot yet. Its own go to all once they are overdue, or if it
 * lags. A backup that lags may install snapshots often, and each one ends its bundles before they become overdue.
 */
export function* resendBundles(state: State, context: Context): Action {
  if (leads(state, context)) return state
  const timeoutBeats = timeoutBeatsOf(context)
  const deadline = 2 * timeoutBeats * growthOf(state)
  const lags = state.peers.some(({ chosen }) => chosen > state.chosen)
  const sent = state.sent.map((one) => ({ ...one, age: one.age + 1 })).filter(({ age }) => age < 4 * deadline)
  for (const one of sent) {
    const isDue = one.age === 2 || one.age % Math.ceil(timeoutBeats / 2) === 0
    if (!isDue || holds(state, state.chosen, one.bundle)) continue
    const request = requestOf(state, one.bundle)
    if (one.node === context.self && (lags || one.age >= timeoutBeats)) yield* broadcastToPeers(role, request)
    else yield* send(Address.make(primaryOf(state.view, context), role), request)
  }
  const ignored = sent.find(({ age, node }) => node !== context.self && age >= deadline)
  const next = { ...state, sent }
  return ignored === undefined ? next : yield* suspect(next, context, `it has not ordered a request of ${ignored.node}`)
}

// ---------------------------------------------------------------------------------------------------------------------
// When a replica wants another primary (sections 4.4 and 4.5.2).
//
// A replica first only suspects, and forgives a primary that works again. So the mishaps of single backups do not add up. If
// f + 1 members suspect at once, it wishes for the next view. Others may leave their view on that wish, so it never takes a
// wish back. It goes on voting until a quorum shares the wish.

/** The first view whose primary the replica does not suspect. */
const trustedOf = ({ suspicion, view, wish }: State): number => Math.max(wish, suspicion === null ? view : view + 1)

/** Tells the others where the replica stands. */
export function* broadcastStatus(state: State): Action {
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
  const suspecting = { ...state, suspicion: timeoutsPerSuspicion * timeoutBeatsOf(context) }
  if (state.suspicion !== null) return suspecting
  yield* emit(Suspected({ primary: primaryOf(state.view, context), reason }))
  return yield* broadcastStatus(suspecting)
}

/** A timeout doubles at most this often. */
const maxDoublings = 4

/** By how much the timeouts have grown. They double with each further view in which nothing is decided. */
const growthOf = ({ failures }: State): number => 2 ** Math.min(Math.max(0, failures - 1), maxDoublings)

/** Gives the primary another timeout, and drops a suspicion that has had its time. */
export function* restartTimeout(state: State, context: Context): Action {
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
export function* ageSuspicion(state: State, context: Context): Action {
  const aged = { ...state, suspicion: state.suspicion === null ? null : Math.max(0, state.suspicion - 1) }
  return canJudge(state, context) ? aged : yield* restartTimeout(aged, context)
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
  return wish > state.wish ? yield* broadcastStatus({ ...state, wish }) : state
}
