/**
 * The learner of Multi-Paxos ("Paxos Made Simple", section 2.3). The leader is the distinguished learner: it counts the
 * acceptances, and tells the followers what is chosen.
 *
 * @module
 */
import * as Ballot from "../../model/Ballot.ts"
import * as Log from "../../model/Log.ts"
import * as Slot from "../../model/Slot.ts"
import { emit, reply } from "../../role/Command.ts"
import { ignore } from "../../role/Role.ts"
import type { StepContext } from "../../role/Step.ts"
import { sendParts, sentSlots } from "../log/catchUp.ts"
import { fitting } from "../log/Entry.ts"
import { Decided } from "../log/events.ts"
import { follow } from "../log/following.ts"
import { CatchUp } from "../log/messages.ts"
import { decide } from "../log/proposals.ts"
import { include } from "../log/state.ts"
import { isOnItsWay, received } from "../log/transfer.ts"
import { type Accepted, Learn } from "./messages.ts"
import {
  type Action,
  type InMode,
  type Leader,
  type MultiPaxosRules,
  type ReplicaState,
  withAccepted,
} from "./state.ts"

/** The leader counts an acceptance. A slot is chosen once a quorum has accepted it. */
export function* onAccepted(
  state: InMode<Leader>,
  { ballot, slot }: Accepted,
  context: StepContext,
  rules: MultiPaxosRules,
): Action {
  const slotInFlight = Log.get(state.mode.inFlight, slot)
  if (slotInFlight === undefined || !Ballot.equals(ballot, state.promised)) return state
  const counted = { ...slotInFlight, accepted: include(context.members, slotInFlight.accepted, context.from.node) }
  const mode = { ...state.mode, inFlight: Log.set(state.mode.inFlight, slot, counted) }
  return yield* decideAccepted({ ...state, mode }, context, rules)
}

/** Decides the slots that a quorum has accepted, up to the first that none has. */
export const decideAccepted = (
  state: InMode<Leader>,
  context: StepContext,
  rules: MultiPaxosRules,
): Action<InMode<Leader>> => {
  let { chosen, mode: { quorum } } = state
  for (const { accepted } of state.mode.inFlight) {
    if (!rules.chooses(accepted, context.members)) break
    chosen = Slot.advance(chosen)
    quorum = accepted
  }
  if (chosen === state.chosen) return ignore(state)
  return decide(state, { ...state.mode, quorum }, chosen, context, rules)
}

/** Tells a follower what was chosen, as much as one message holds, or sends the snapshot if the log begins later. */
export function* onCatchUp(
  state: InMode<Leader>,
  request: CatchUp,
  context: StepContext,
  rules: MultiPaxosRules,
): Action {
  const { chosen, log, promised: ballot } = state
  const { first } = request
  if (first >= chosen || isOnItsWay(state, request, context)) return state
  if (first < Log.firstIndex(log)) return yield* sendParts(state, request, context, rules)
  const slots = fitting(log, first, chosen, rules).map(({ commands }) => commands)
  yield* reply(Learn({ ballot, first, slots, chosen }))
  return yield* sentSlots(state, { first, count: slots.length }, context, rules)
}

/**
 * A follower decides the slots below `chosen`, up to the first whose entry is not of the leader's ballot. An entry of another ballot may
 * differ from what was chosen.
 */
export function* learn(state: ReplicaState, ballot: Ballot.Ballot, chosen: Slot.Slot): Action {
  let slot = state.chosen
  for (; slot < chosen; slot = Slot.advance(slot)) {
    const entry = Log.get(state.log, slot)
    if (entry === undefined || !Ballot.equals(entry.ballot, ballot)) break
    yield* emit(Decided({ slot, commands: entry.commands }))
  }
  return slot === state.chosen ? state : { ...state, chosen: slot }
}

/** Takes what the leader tells to be chosen as if it had been accepted in the leader's ballot, and asks for more if there is more. */
export function* onLearn(
  state: ReplicaState,
  { ballot, chosen, first, slots }: Learn,
  context: StepContext,
  rules: MultiPaxosRules,
): Action {
  if (Ballot.isLessThan(ballot, state.promised)) return state
  const follower = yield* follow(state, ballot, context, rules)
  let { log } = follower
  for (const [offset, commands] of slots.entries()) {
    const slot = Slot.advance(first, offset)
    if (slot >= state.chosen) log = withAccepted({ log, chosen: state.chosen }, slot, { ballot, commands })
  }
  const learned = yield* rules.learn({ ...follower, log }, ballot, chosen)
  // Without progress this message was a duplicate, and the follower has already asked for more.
  if (learned.chosen > state.chosen && learned.chosen < chosen) {
    yield* reply(CatchUp({ first: learned.chosen, received: received(learned) }))
  }
  return learned
}
