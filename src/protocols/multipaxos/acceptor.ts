/**
 * The acceptor of Multi-Paxos. A replica promises and accepts in every mode, unless it has promised a higher ballot.
 *
 * @module
 */
import * as Ballot from "../../model/Ballot.ts"
import * as Log from "../../model/Log.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as Slot from "../../model/Slot.ts"
import { reply, setTimer } from "../../role/Command.ts"
import type { StepContext } from "../../role/Step.ts"
import * as Entry from "../log/Entry.ts"
import { follow, stepDown, stepDownAndWait } from "../log/following.ts"
import type { ReplicaOptions } from "../log/settings.ts"
import { type Accept, Accepted, Nack, type Prepare, Promise } from "./messages.ts"
import { type Action, type Continued, type MultiPaxosRules, type ReplicaState, withAccepted } from "./state.ts"

/** Whether this replica knows more slots from `first` on to be chosen than one message holds, or has dropped some of them. */
export const lags = ({ chosen, log }: ReplicaState, first: Slot.Slot, options: ReplicaOptions): boolean =>
  first < Log.firstIndex(log) || first + Entry.fitting(log, first, chosen, options).length < chosen

/** What this replica has accepted from a slot on, as much as one message holds. */
export const report = (
  { log }: ReplicaState,
  first: Slot.Slot,
  options: ReplicaOptions,
): Pick<Promise, "first" | "entries" | "hasMore"> => {
  const entries = Entry.fitting(log, first, Log.endIndex(log), options)
  return { first, entries, hasMore: first + entries.length < Log.endIndex(log) }
}

/** The slot from which a member has yet to report: 0, unless a part of its report has arrived. */
export const restOf = (continued: Continued, member: NodeId): Slot.Slot =>
  Object.entries(continued).find(([node]) => node === member)?.[1] ?? Slot.Slot.make(0)

/** Answers a ballot below the promised one. */
export function* refuse(state: ReplicaState): Action {
  yield* reply(Nack({ promised: state.promised }))
  return state
}

/** Phase 1b (PMS 2.2, and section 3 for many slots at once). */
export function* onPrepare(
  state: ReplicaState,
  { ballot, first, nonce }: Prepare,
  rules: MultiPaxosRules,
): Action {
  if (!rules.promises(state, ballot)) return yield* rules.refuse(state)
  // A leader may hold a lease that depends on this replica promising nobody else. That includes the ballot which it has
  // promised already: after a lost disk it has that from the others, and the candidate has not counted it.
  if (state.bound) return state
  // A candidate that lags has to catch up with another leader first.
  const isLate = lags(state, first, rules)
  if (!isLate) {
    const told = Promise({ ballot, ...report(state, first, rules), ...nonce === undefined ? {} : { nonce } })
    yield* reply(told)
    // The candidate needs time to ask for the rest.
    if (told.hasMore) yield* setTimer("Election", rules.electionTimeout)
  }
  if (Ballot.equals(ballot, state.promised)) return state
  return yield* isLate ? adoptBallot(state, ballot, rules) : stepDownAndWait(state, ballot, rules)
}

/**
 * Notes a higher ballot that gets no promise, so that the next leader goes above it. The candidate gets no time to lead:
 * otherwise replicas that lag could keep all others from campaigning, again and again.
 */
const adoptBallot = (state: ReplicaState, ballot: Ballot.Ballot, rules: MultiPaxosRules): Action =>
  state.mode._tag === "Leader" ? stepDownAndWait(state, ballot, rules) : stepDown(state, ballot, rules)

/** Phase 2b (PMS 2.2). The slots may come in any order. */
export function* onAccept(
  state: ReplicaState,
  { ballot, chosen, commands, slot }: Accept,
  context: StepContext,
  rules: MultiPaxosRules,
): Action {
  if (!rules.accepts(state, ballot)) return yield* rules.refuse(state)
  const follower = yield* follow(state, ballot, context, rules)
  // A replica that was away catches up before it accepts again. Otherwise its log would be full of holes.
  if (slot - Log.endIndex(state.log) >= rules.window) return follower
  yield* reply(Accepted({ ballot, slot }))
  const log = withAccepted(state, slot, { ballot, commands })
  return yield* rules.learn({ ...follower, log }, ballot, chosen)
}
