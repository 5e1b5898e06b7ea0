/**
 * Linearizable reads without a log entry ("Consensus: Bridging Theory and Practice", Ongaro 2014, section 6.4): once a
 * quorum has confirmed the leader, the leader knows everything that was decided before it asked.
 *
 * @module
 */
import { violated } from "../../internal/invariant.ts"
import * as Address from "../../model/Address.ts"
import * as Log from "../../model/Log.ts"
import * as Slot from "../../model/Slot.ts"
import { broadcastToPeers, reply, send, setTimer } from "../../role/Command.ts"
import type { StepContext } from "../../role/Step.ts"
import type { Action, LogRules } from "./Action.ts"
import { onHeartbeat, recordAck } from "./heartbeat.ts"
import { Confirm, Confirmed, ReadAt, type ReadIndex, ReadRefused } from "./messages.ts"
import { askersOf, passOn } from "./proposals.ts"
import { chooses } from "./quorums.ts"
import type { Lease, ReplicaOptions } from "./settings.ts"
import { include, type Lead, leaderOf, type Leads, type LogState, type Round } from "./state.ts"
import { noteAnswer, numbered } from "./transfer.ts"

/** Passes a read on to the leader. Without a leader, or at the leader itself, the read waits. */
export function* read<State extends LogState>(
  state: State,
  asked: ReadIndex,
  context: StepContext,
  { maxPending }: ReplicaOptions,
): Action<State> {
  const { reads } = state
  const leader = leaderOf(state)
  if (leader !== null) {
    yield* passOn(state, asked, leader, context)
    return state
  }
  if (Log.length(reads) < maxPending) return { ...state, reads: Log.append(reads, asked) }
  // Reads change nothing, so this refusal does no harm if another replica answers after all.
  yield* send(asked.client, ReadRefused({ request: asked.request }))
  return state
}

/** Answers a read at once if the leader holds its lease and nothing is open that earlier leaders may have decided. */
export function* readOfLeader<Leading extends Leads>(
  state: Leading,
  asked: ReadIndex,
  context: StepContext,
  options: ReplicaOptions,
): Action<Leading> {
  const leading = noteTime(state, asked, context.from, options)
  const { chosen } = leading
  if (!leaseCovers(leading, asked, context.from) || readSlot(leading) > chosen) {
    return yield* read(leading, asked, context, options)
  }
  yield* send(asked.client, ReadAt({ slot: chosen, requests: [asked.request] }))
  return leading
}

/** Treats the message as a heartbeat, and confirms the leader unless its leadership is over. */
export function* confirm<State extends LogState, Own>(
  state: State,
  message: Confirm,
  context: StepContext,
  rules: LogRules<State, Own>,
): Action<State, Own> {
  const { ballot, beat, round } = message
  const follower = yield* onHeartbeat(state, message, context, rules)
  if (rules.compare(ballot, follower) !== 0) return follower
  yield* reply(Confirmed({ ballot, round, ...numbered(beat), ...rules.lease && { leaseMs: rules.lease.durationMs } }))
  return yield* bindToLease(follower, rules)
}

/** Counts a confirmation, which also shows that the member hears the leader. A round that a quorum has confirmed confirms all earlier ones. */
export function* confirmed<State extends LogState, Leading extends State & Leads>(
  state: Leading,
  message: Confirmed,
  context: StepContext,
  rules: LogRules<State>,
): Action<Leading> {
  const { ballot, leaseMs = 0, round } = message
  if (rules.compare(ballot, state) !== 0) return state
  const { from, members } = context
  const { lease } = rules
  const heard = noteAnswer(recordAck(state, context, rules), message, context)
  const { mode } = heard
  const asked = Log.get(mode.rounds, round)
  if (asked === undefined) return heard
  const by = include(members, asked.by, from.node)
  const counted = lease !== null && leaseMs < lease.durationMs ? { ...asked, by, givesNoLease: true } : { ...asked, by }
  const rounds = Log.set(mode.rounds, round, counted)
  if (!chooses(by, context, rules)) return { ...heard, mode: { ...mode, rounds } }
  const confirmed = Math.max(mode.confirmed, round + 1)
  // A leader that kept the rest of its lease would try to renew it without end.
  const leaseEndMs = lease === null || counted.givesNoLease === true
    ? 0
    : Math.max(mode.leaseEndMs, leaseEndOf(asked, lease))
  // A small world has no numbers for heartbeats, and no priorities. There this would only add states.
  const spare = mode.beats === 0 ? mode.spare : members.filter((member) => !by.includes(member))
  return { ...heard, mode: { ...mode, rounds, confirmed, spare, leaseEndMs } }
}

/** Asks a quorum on behalf of all reads that came since the last round, and answers the reads whose round is confirmed. */
export function* serveReads<State extends LogState, Leading extends State & Leads>(
  state: Leading,
  context: StepContext,
  rules: LogRules<State>,
): Action<Leading> {
  const { mode, reads } = state
  if (Log.isEmpty(reads) && Log.isEmpty(mode.rounds) && !isRenewalDue(mode, rules.lease)) return state
  return yield* answer(yield* ask(state, context, rules), rules)
}

/** Opens a round if reads wait or the lease should be renewed. While too many are unconfirmed, new reads wait for the next. */
function* ask<State extends LogState, Leading extends State & Leads>(
  state: Leading,
  context: StepContext,
  rules: LogRules<State>,
): Action<Leading> {
  const { lease, window } = rules
  const { self } = context
  const { chosen, mode, reads } = state
  const end = Log.endIndex(reads)
  const asked = Log.last(mode.rounds)?.end ?? Log.firstIndex(reads)
  const isAsked = asked < end || isRenewalDue(mode, lease)
  const round = Log.endIndex(mode.rounds)
  if (!isAsked || round - mode.confirmed >= window) return state
  const needsOthers = !chooses([self.node], context, rules)
  if (needsOthers) {
    const ballot = rules.ballotOf(state, context)
    const question = Confirm({ ballot, chosen, round, ...numbered(mode.beats) })
    yield* broadcastToPeers(self.role, question, { unhurried: mode.spare })
  }
  const rounds = Log.append(mode.rounds, { end, slot: readSlot(state), by: [self.node], askedMs: mode.clockMs })
  return { ...state, mode: { ...mode, rounds, confirmed: needsOthers ? mode.confirmed : round + 1 } }
}

/**
 * A slot below which everything stands that was ever decided. What this leader decided is below `chosen`. What earlier
 * leaders may have decided is also in the first slots in flight, for which no client of this leader waits.
 */
const readSlot = ({ chosen, mode }: Leads): Slot.Slot => {
  let slot = chosen
  for (const { askers } of mode.inFlight) {
    if (askers.length > 0) break
    slot = Slot.advance(slot)
  }
  return slot
}

/** Answers the confirmed rounds in order. A round waits until all slots below its read index are decided. */
function* answer<Leading extends Leads>(state: Leading, { maxBatch }: ReplicaOptions): Action<Leading> {
  const { chosen, mode, reads } = state
  const first = Log.firstIndex(mode.rounds)
  let answered = Log.firstIndex(reads)
  let round = first
  for (; round < mode.confirmed; round++) {
    const asked = Log.get(mode.rounds, round) ??
      violated(`round ${round} of reads is confirmed, but nobody asked for it`)
    if (asked.slot > chosen) break
    while (answered < asked.end) {
      const end = Math.min(asked.end, answered + maxBatch)
      yield* sendReadIndex(Log.slice(reads, answered, end), asked.slot)
      answered = end
    }
  }
  if (round === first) return state
  const waiting = Log.dropBefore(reads, answered)
  const rounds = Log.dropBefore(mode.rounds, round)
  // Open rounds refer to reads by their index, so the log of reads may start again at 0 only without any.
  const isIdle = Log.isEmpty(waiting) && Log.isEmpty(rounds)
  return { ...state, reads: isIdle ? Log.empty() : waiting, mode: { ...mode, rounds } }
}

function* sendReadIndex(reads: ReadonlyArray<ReadIndex>, slot: Slot.Slot): Action<void> {
  for (const { client, requests } of askersOf(reads)) {
    yield* send(client, ReadAt({ slot, requests: requests.map(({ request }) => request) }))
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Leader leases: the members of a quorum that has confirmed a leader vote for nobody else for a while. Until then the leader
// answers reads without asking again ("Consensus: Bridging Theory and Practice", Ongaro 2014, section 6.4.1).
//
// A role has no clock. It learns about time from its own timers, and from reads: a client of the same process reads the clock
// when it asks.

/** Votes for nobody else from now on. For a replica that confirms a leader, or may have done so before it crashed. */
export function* bindToLease<State extends LogState>(state: State, { lease }: ReplicaOptions): Action<State> {
  if (lease === null) return state
  yield* setTimer("Lease", lease.durationMs)
  return state.bound ? state : { ...state, bound: true }
}

/** The lease is over by this replica's clock. It may vote again. */
export function* releaseLease<State extends LogState>(state: State): Action<State> {
  return { ...state, bound: false }
}

/** Notes what the clock of this process showed. Clients on other nodes read other clocks, so their times do not count. */
const noteTime = <Leading extends Leads>(
  state: Leading,
  { askedMs, client }: ReadIndex,
  from: Address.Address,
  { lease }: ReplicaOptions,
): Leading => {
  if (lease === null || !Address.equals(client, from) || askedMs <= state.mode.clockMs) return state
  return { ...state, mode: { ...state.mode, clockMs: askedMs } }
}

/** Whether the leader held its lease when the client asked. Its log then has everything decided before, however late it answers. */
const leaseCovers = ({ mode }: Leads, { askedMs, client }: ReadIndex, from: Address.Address): boolean =>
  askedMs < mode.leaseEndMs && Address.equals(client, from)

/** When the lease ends that this round gives, once a quorum has confirmed it. Counted from before the leader asked. */
const leaseEndOf = ({ askedMs }: Round, lease: Lease): number => askedMs + leaseLengthOf(lease)

/** Whether the leader should renew its lease: more than half of it is over, and no round is under way. */
const isRenewalDue = ({ clockMs, leaseEndMs, rounds }: Lead, lease: Lease | null): boolean =>
  lease !== null && Log.isEmpty(rounds) && clockMs < leaseEndMs && clockMs > leaseEndMs - leaseLengthOf(lease) / 2

/** Shorter than the time for which the others are bound, so that the lease ends first on any of their clocks. */
const leaseLengthOf = ({ durationMs, maxClockDrift }: Lease): number => durationMs * (1 - maxClockDrift)
