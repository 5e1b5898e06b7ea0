/**
 * The way of a proposal: it waits for a leader and a slot, the leader decides that slot, and its client gets the
 * answer.
 *
 * @module
 */
import { invariant } from "../../internal/invariant.ts"
import * as Address from "../../model/Address.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import * as Log from "../../model/Log.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as Slot from "../../model/Slot.ts"
import { broadcastToPeers, emit, send } from "../../role/Command.ts"
import type { Program, StepContext } from "../../role/Step.ts"
import type { Action, LogRules } from "./Action.ts"
import { entryAt } from "./Entry.ts"
import { Decided } from "./events.ts"
import {
  Heartbeat,
  type Placed,
  ProposalRefused,
  ProposalsDecided,
  ProposalsUnresolved,
  type Propose,
  type ReadIndex,
  type Withdraw,
} from "./messages.ts"
import type { ReplicaOptions } from "./settings.ts"
import { type Asker, leaderOf, type Leads, type LogState } from "./state.ts"
import { numbered } from "./transfer.ts"

/**
 * Passes a request on to the leader. Each hop leads to a later leadership, so requests cannot loop. But a replica that
 * has lost its disk may follow a leader that it once replaced. So it passes on only its own node's requests.
 */
export function* passOn(
  { whole = true }: LogState & { readonly whole?: boolean },
  request: Propose | ReadIndex,
  leader: NodeId,
  { from, self }: StepContext,
): Action<void> {
  if (whole || from.node === self.node) yield* send(Address.make(leader, self.role, self.instance), request)
}

/** Passes a proposal on to the leader. Without a leader, or at the leader itself, the proposal waits. */
export function* propose<State extends LogState>(
  state: State,
  proposal: Propose,
  context: StepContext,
  { maxPending }: ReplicaOptions,
): Action<State> {
  const { mode, pending } = state
  const leader = leaderOf(state)
  if (leader !== null) {
    yield* passOn(state, proposal, leader, context)
    return state
  }
  if (Log.length(pending) < maxPending) return { ...state, pending: Log.append(pending, proposal) }
  // The network may have delivered a forwarded proposal twice. Only one that comes from the client itself is surely not proposed.
  if (Address.equals(proposal.client, context.from)) {
    const reason = mode._tag === "Leader" ? "Overloaded" : "NoLeader"
    yield* send(proposal.client, ProposalRefused({ request: proposal.request, reason }))
  }
  return state
}

/** Drops the waiting proposals that their client has given up. */
export function* withdraw<State extends Pick<LogState, "pending">>(
  state: State,
  { client, upTo }: Withdraw,
  { from }: StepContext,
): Program<State> {
  if (!Address.equals(client, from)) return state
  const open = Array.from(state.pending).filter((one) => one.request > upTo || !Address.equals(one.client, client))
  return open.length === Log.length(state.pending) ? state : { ...state, pending: Log.fromIterable(open) }
}

/** Passes all waiting proposals and reads on to a leader. */
export function* forward<State extends LogState>(state: State, leader: NodeId, { self }: StepContext): Action<State> {
  if (Log.isEmpty(state.pending) && Log.isEmpty(state.reads)) return state
  const to = Address.make(leader, self.role, self.instance)
  for (const proposal of state.pending) yield* send(to, proposal)
  for (const read of state.reads) yield* send(to, read)
  return { ...state, pending: Log.empty(), reads: Log.empty() }
}

/** Tells the clients of a leader that steps down that their commands in flight may be decided or not. */
export function* reportUnresolved({ mode: { inFlight = Log.empty() } }: LogState): Action<void> {
  for (const { askers } of inFlight) {
    for (const { client, requests } of askers) {
      yield* send(client, ProposalsUnresolved({ requests: requests.map(({ request }) => request) }))
    }
  }
}

const lengthOf = ({ command }: Propose): number => JsonLength.of(command)

/** The waiting proposals that the next slot takes, as many as it may hold, and those that go on waiting. */
export const nextBatch = (
  { pending }: Pick<LogState, "pending">,
  { maxBatch, maxMessageLength }: ReplicaOptions,
): { readonly proposals: ReadonlyArray<Propose>; readonly pending: Log.Log<Propose> } => {
  const waiting = Log.slice(pending, Log.firstIndex(pending), Log.firstIndex(pending) + maxBatch)
  const proposals = waiting.slice(0, JsonLength.fitting(waiting, lengthOf, maxMessageLength))
  const end = Log.firstIndex(pending) + proposals.length
  return { proposals, pending: end < Log.endIndex(pending) ? Log.dropBefore(pending, end) : Log.empty() }
}

/** The clients of these proposals or reads, each with all its requests, so that each gets one answer. */
export const askersOf = (proposals: ReadonlyArray<Propose | ReadIndex>): ReadonlyArray<Asker> => {
  const [first] = proposals
  if (first !== undefined && proposals.every(({ client }) => Address.equals(client, first.client))) {
    return [{ client: first.client, requests: proposals.map(({ request }, index) => ({ request, index })) }]
  }
  const byClient = new Map<string, { readonly client: Address.Address; readonly requests: Array<Placed> }>()
  proposals.forEach(({ client, request }, index) => {
    const name = Address.format(client)
    const asker = byClient.get(name) ?? { client, requests: [] }
    asker.requests.push({ request, index })
    byClient.set(name, asker)
  })
  return [...byClient.values()]
}

/** Decides all slots below `end`, which a quorum holds, and tells their clients. `mode` takes the place of the leader's mode. */
export function* decide<State extends LogState, Leading extends State & Leads>(
  state: Leading,
  mode: Leading["mode"],
  end: Slot.Slot,
  context: StepContext,
  rules: LogRules<State>,
): Action<Leading> {
  const { log, pending } = state
  let slot = state.chosen
  invariant(
    Log.firstIndex(mode.inFlight) === slot && end <= Log.endIndex(mode.inFlight),
    () => `the leader decides the slots from ${slot} to ${end}, but not all of them are in flight`,
  )
  for (const { askers } of mode.inFlight) {
    if (slot >= end) break
    yield* emit(Decided({ slot, commands: entryAt(log, slot).commands }))
    for (const { client, requests } of askers) yield* send(client, ProposalsDecided({ slot, requests }))
    slot = Slot.advance(slot)
  }
  const inFlight = Log.dropBefore(mode.inFlight, slot)
  // Otherwise the next entry tells the followers at once.
  if (Log.isEmpty(inFlight) && Log.isEmpty(pending)) {
    const heartbeat = Heartbeat({ ballot: rules.ballotOf(state, context), chosen: slot, ...numbered(mode.beats) })
    yield* broadcastToPeers(context.self.role, heartbeat, { whenQuiet: true })
  }
  return { ...state, chosen: slot, mode: { ...mode, inFlight } }
}
