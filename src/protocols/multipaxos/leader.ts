/**
 * The proposer of Multi-Paxos: a replica campaigns, and then leads ("Paxos Made Simple", section 3).
 *
 * @module
 */
import { invariant, violated } from "../../internal/invariant.ts"
import * as Ballot from "../../model/Ballot.ts"
import * as Log from "../../model/Log.ts"
import * as Slot from "../../model/Slot.ts"
import { become, broadcastToPeers, cancelTimer, emit, randomInt, reply, send, setTimer } from "../../role/Command.ts"
import type { StepContext } from "../../role/Step.ts"
import { entryAt } from "../log/Entry.ts"
import { Leading } from "../log/events.ts"
import { stepDownAndWait } from "../log/following.ts"
import * as Heartbeats from "../log/heartbeat.ts"
import { Heartbeat } from "../log/messages.ts"
import { askersOf, nextBatch } from "../log/proposals.ts"
import { needsVotes } from "../log/quorums.ts"
import { include, newLead } from "../log/state.ts"
import { resendLost } from "../log/transfer.ts"
import { restOf } from "./acceptor.ts"
import { decideAccepted } from "./learner.ts"
import { Accept, type Nack, Prepare, type Promise } from "./messages.ts"
import {
  type Action,
  Candidate,
  type InFlight,
  type InMode,
  Leader,
  type MultiPaxosRules,
  put,
  putHighest,
  type ReplicaState,
} from "./state.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Phase 1, done once for all slots to come.

/** Phase 1a (PMS section 3): asks to lead in a new ballot. The replica promises that ballot first itself. */
export function* campaign(state: ReplicaState, context: StepContext, rules: MultiPaxosRules): Action {
  const { self } = context
  const ballot = Ballot.above(state.promised, self.node)
  const nonce = yield* randomInt(rules.nonces)
  yield* setTimer("Election", rules.electionTimeout)
  yield* broadcastToPeers(self.role, Prepare({ ballot, first: state.chosen, nonce }))
  const mode = Candidate({ nonce, promises: [self.node], reported: state.log })
  const candidate = yield* become({ ...state, promised: ballot }, mode)
  return yield* leadIfPromised({ ...candidate, mode }, context, rules)
}

/** Takes a promise, or a part of one. With promises of a quorum the candidate becomes the leader. */
export function* onPromise(
  state: InMode<Candidate>,
  { ballot, entries, first, hasMore, nonce: returned }: Promise,
  context: StepContext,
  rules: MultiPaxosRules,
): Action {
  const { continued = {}, nonce = 0 } = state.mode
  const { from: { node }, members } = context
  if (!Ballot.equals(ballot, state.promised) || (returned ?? nonce) !== nonce) return state
  // A repeated part must not make the candidate ask for the rest again.
  if (first < restOf(continued, node)) return state
  const reported = putHighest(state.mode.reported, first, entries, rules.prefers)
  if (hasMore) {
    const next = Slot.advance(first, entries.length)
    yield* setTimer("Election", rules.electionTimeout)
    yield* reply(Prepare({ ballot, first: next, nonce }))
    return { ...state, mode: Candidate({ ...state.mode, reported, continued: { ...continued, [node]: next } }) }
  }
  const promises = include(members, state.mode.promises, node)
  return yield* leadIfPromised({ ...state, mode: Candidate({ ...state.mode, promises, reported }) }, context, rules)
}

function* leadIfPromised(state: InMode<Candidate>, context: StepContext, rules: MultiPaxosRules): Action {
  return rules.elects(state.mode.promises, context.members) ? yield* lead(state, context, rules) : state
}

/** Steps down for a higher ballot. The replica waits as long as a follower would before it campaigns again. */
export function* onNack(state: ReplicaState, nack: Nack, rules: MultiPaxosRules): Action {
  return Ballot.isGreaterThan(nack.promised, state.promised)
    ? yield* stepDownAndWait(state, nack.promised, rules)
    : state
}

// ---------------------------------------------------------------------------------------------------------------------
// Phase 2, slot after slot.

/**
 * The usual rule `spread`. The members that made up the last quorum suffice for this slot too, so the Accept to the others need
 * not hurry ("thrifty", Moraru et al., SOSP 2013). If one of the quorum fails, the others answer in its place as soon as the
 * network has sent them what it held back.
 *
 * An Accept may leave before the leader's own acceptance is synced. Acceptors are independent (PMS 2.2), and the leader's
 * acceptance counts only once a peer has answered, which the leader reads after the sync. But the promise of the ballot must
 * be on disk, or the leader could use the ballot again after a crash. It is on disk once a peer has answered the Prepare. A
 * leader that needs no peer's promise waits.
 */
export function* sendToAll(
  { mode }: InMode<Leader>,
  accept: Accept,
  context: StepContext,
  rules: MultiPaxosRules,
): Action<void> {
  const unhurried = context.members.filter((member) => !mode.quorum.includes(member))
  yield* broadcastToPeers(context.self.role, accept, { beforeSync: needsVotes(context, rules), unhurried })
}

const spread: typeof sendToAll = (state, accept, context, rules) =>
  rules.spread?.(state, accept, context) ?? sendToAll(state, accept, context, rules)

/**
 * Phase 1 is done. The leader proposes again what may have been chosen in earlier ballots, and fills the gaps between with
 * no-ops (PMS section 3).
 */
export function* lead(state: InMode<Candidate>, context: StepContext, rules: MultiPaxosRules): Action {
  const { members, self } = context
  const { chosen, mode, promised: ballot } = state
  yield* cancelTimer("Election")
  yield* setTimer("Heartbeat", rules.heartbeatMs)
  yield* emit(Leading({ ballot }))
  const idle = Leader({
    inFlight: Log.empty<InFlight>(chosen),
    quorum: members,
    overdue: chosen,
    ...newLead(self.node),
  })
  let leading: InMode<Leader> = { ...state, mode: idle }
  for (let slot = chosen; slot < Log.endIndex(mode.reported); slot = Slot.advance(slot)) {
    const { commands } = entryAt(mode.reported, slot)
    yield* spread(leading, Accept({ ballot, slot, commands, chosen }), context, rules)
    const inFlight = Log.append(leading.mode.inFlight, { accepted: [self.node], askers: [] })
    leading = { ...leading, log: put(leading.log, slot, { ballot, commands }), mode: { ...leading.mode, inFlight } }
  }
  // An Accept announces the leader as well as a heartbeat does.
  if (Log.isEmpty(leading.mode.inFlight) && Log.isEmpty(state.pending)) {
    yield* broadcastToPeers(self.role, Heartbeat({ ballot, chosen }))
  }
  return yield* decideAccepted(yield* become(leading, leading.mode), context, rules)
}

/** Puts waiting proposals into slots, as long as the window has room. */
export function* fillSlots(
  state: InMode<Leader>,
  context: StepContext,
  rules: MultiPaxosRules,
): Action<InMode<Leader>> {
  let leading = state
  while (!Log.isEmpty(leading.pending) && Log.length(leading.mode.inFlight) < rules.window) {
    leading = yield* decideAccepted(yield* fillSlot(leading, context, rules), context, rules)
  }
  return leading
}

/** Phase 2a: proposes the next slot, with as many waiting commands as it may hold. */
function* fillSlot(state: InMode<Leader>, context: StepContext, rules: MultiPaxosRules): Action<InMode<Leader>> {
  const { self } = context
  const { chosen, log, mode, promised: ballot } = state
  const slot = Slot.advance(chosen, Log.length(mode.inFlight))
  invariant(
    slot === Log.endIndex(log),
    () => `the leader proposes slot ${slot}, but its log ends at ${Log.endIndex(log)}`,
  )
  const { pending, proposals } = nextBatch(state, rules)
  const commands = proposals.map(({ command }) => command)
  yield* spread(state, Accept({ ballot, slot, commands, chosen }), context, rules)
  const slotInFlight = { accepted: [self.node], askers: askersOf(proposals) }
  return {
    ...state,
    log: Log.append(log, { ballot, commands }),
    pending,
    mode: { ...mode, inFlight: Log.append(mode.inFlight, slotInFlight) },
  }
}

/** Sends a heartbeat. Members that have lost slots in flight get them again. */
export function* broadcastHeartbeat(state: InMode<Leader>, context: StepContext, rules: MultiPaxosRules): Action {
  const { chosen, log, mode: { inFlight, overdue }, promised: ballot } = state
  // This ballot is over. The next leader takes a higher one, even if it is this replica again.
  if (Heartbeats.hasLostQuorum(state.mode, rules)) return yield* stepDownAndWait(state, ballot, rules)
  const repaired = yield* resendLost(state, context, rules, function* (to): Action<void> {
    for (let slot = chosen; slot < overdue; slot = Slot.advance(slot)) {
      const { accepted } = Log.get(inFlight, slot) ?? violated(`slot ${slot} is neither decided nor in flight`)
      const { commands } = entryAt(log, slot)
      if (!accepted.includes(to.node)) yield* send(to, Accept({ ballot, slot, commands, chosen }))
    }
  })
  const leading = yield* Heartbeats.broadcastHeartbeat(repaired, context, rules)
  // Ask all members first again. Otherwise a slow member, not slow enough for others to step in, would stay in the quorum for ever.
  // The last quorum stays in front, because the leader hands over to the first of them.
  const quorum = [...new Set([...leading.mode.quorum, ...context.members])]
  return { ...leading, mode: { ...leading.mode, quorum } }
}
