/**
 * Phase 2, slot after slot, by a leader whose phase 1 is done.
 *
 * @module
 */
import * as Ballot from "../../model/Ballot.ts"
import * as Log from "../../model/Log.ts"
import * as Slot from "../../model/Slot.ts"
import { become, broadcastToPeers, cancelTimer, emit, type SendOptions, setTimer } from "../../role/Command.ts"
import { invariant } from "../../role/invariant.ts"
import { ignore } from "../../role/Role.ts"
import type { Situation } from "../../role/Step.ts"
import { decide } from "../log/deciding.ts"
import { entryAt } from "../log/Entry.ts"
import { Leading } from "../log/events.ts"
import { Heartbeat } from "../log/messages.ts"
import { askersOf, nextBatch } from "../log/proposals.ts"
import { needsVotes } from "../log/quorums.ts"
import { include, newLead } from "../log/state.ts"
import { put } from "./accepted.ts"
import type { Action, Rules } from "./Action.ts"
import { Accept, type Accepted } from "./messages.ts"
import { type Candidate, type InFlight, type InMode, Leader } from "./state.ts"

/**
 * An Accept may leave before the leader's own acceptance is synced. Acceptors are independent (PMS 2.2), and the leader's
 * acceptance counts only once a peer has answered, which the leader reads after the sync. But the promise of the ballot must
 * be on disk, or the leader could use the ballot again after a crash. It is on disk once a peer has answered the Prepare. A
 * leader that needs no peer's promise waits.
 */
const early = (situation: Situation, rules: Rules): SendOptions => ({ beforeSync: needsVotes(situation, rules) })

/**
 * Phase 1 is done. The leader proposes again what may have been chosen in earlier ballots, and fills the gaps between with
 * no-ops (PMS section 3).
 */
export function* lead(state: InMode<Candidate>, situation: Situation, rules: Rules): Action {
  const { members, self } = situation
  const { chosen, mode, promised: ballot } = state
  yield* cancelTimer("Election")
  yield* setTimer("Heartbeat", rules.heartbeatMs)
  yield* emit(Leading({ ballot }))
  let { log } = state
  let inFlight = Log.empty<InFlight>(chosen)
  for (let slot = chosen; slot < Log.endIndex(mode.reported); slot = Slot.advance(slot)) {
    const { commands } = entryAt(mode.reported, slot)
    yield* broadcastToPeers(self.role, Accept({ ballot, slot, commands, chosen }), early(situation, rules))
    log = put(log, slot, { ballot, commands })
    inFlight = Log.append(inFlight, { accepted: [self.node], askers: [] })
  }
  // An Accept announces the leader as well as a heartbeat does.
  if (Log.isEmpty(inFlight) && Log.isEmpty(state.pending)) {
    yield* broadcastToPeers(self.role, Heartbeat({ ballot, chosen }))
  }
  const leader = Leader({ inFlight, quorum: members, overdue: chosen, ...newLead(self.node) })
  const leading = yield* become({ ...state, log }, leader)
  return yield* decideAccepted({ ...leading, mode: leader }, situation, rules)
}

/** Puts waiting proposals into slots, as long as the window has room. */
export function* fillSlots(state: InMode<Leader>, situation: Situation, rules: Rules): Action<InMode<Leader>> {
  let leading = state
  while (!Log.isEmpty(leading.pending) && Log.length(leading.mode.inFlight) < rules.window) {
    leading = yield* decideAccepted(yield* fillSlot(leading, situation, rules), situation, rules)
  }
  return leading
}

/**
 * Phase 2a: proposes the next slot, with as many waiting commands as it may hold. The members that made up the last quorum
 * suffice for this slot too, so the Accept to the others need not hurry ("thrifty", Moraru et al., SOSP 2013). If one of
 * the quorum fails, the others answer in its place as soon as the network has sent them what it held back.
 */
function* fillSlot(state: InMode<Leader>, situation: Situation, rules: Rules): Action<InMode<Leader>> {
  const { members, self } = situation
  const { chosen, log, mode, promised: ballot } = state
  const slot = Slot.advance(chosen, Log.length(mode.inFlight))
  invariant(
    slot === Log.endIndex(log),
    () => `the leader proposes slot ${slot}, but its log ends at ${Log.endIndex(log)}`,
  )
  const { pending, proposals } = nextBatch(state, rules)
  const commands = proposals.map(({ command }) => command)
  const unhurried = members.filter((member) => !mode.quorum.includes(member))
  yield* broadcastToPeers(self.role, Accept({ ballot, slot, commands, chosen }), {
    ...early(situation, rules),
    unhurried,
  })
  const slotInFlight = { accepted: [self.node], askers: askersOf(proposals) }
  return {
    ...state,
    log: Log.append(log, { ballot, commands }),
    pending,
    mode: { ...mode, inFlight: Log.append(mode.inFlight, slotInFlight) },
  }
}

/** Counts an acceptance. */
export function* accepted(
  state: InMode<Leader>,
  { ballot, slot }: Accepted,
  situation: Situation,
  rules: Rules,
): Action {
  const slotInFlight = Log.get(state.mode.inFlight, slot)
  if (slotInFlight === undefined || !Ballot.equals(ballot, state.promised)) return state
  const counted = { ...slotInFlight, accepted: include(situation.members, slotInFlight.accepted, situation.from.node) }
  const mode = { ...state.mode, inFlight: Log.set(state.mode.inFlight, slot, counted) }
  return yield* decideAccepted({ ...state, mode }, situation, rules)
}

/** Decides the slots that a quorum has accepted, up to the first that none has. */
const decideAccepted = (state: InMode<Leader>, situation: Situation, rules: Rules): Action<InMode<Leader>> => {
  let { chosen, mode: { quorum } } = state
  for (const { accepted } of state.mode.inFlight) {
    if (!rules.chooses(accepted, situation.members)) break
    chosen = Slot.advance(chosen)
    quorum = accepted
  }
  if (chosen === state.chosen) return ignore(state)
  return decide(state, { ...state.mode, quorum }, chosen, situation, rules)
}
