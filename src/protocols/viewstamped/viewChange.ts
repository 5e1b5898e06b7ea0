/**
 * View changes ("Viewstamped Replication Revisited", Liskov and Cowling 2012, section 4.2).
 *
 * 1. A replica enters the next view and tells all others, who enter it too (`StartViewChange`).
 * 2. Once the primary of the view takes part, each tells it where its log ends (`DoViewChange`).
 * 3. Once a quorum has done so, the primary takes over the log with the latest viewstamp, and begins the view.
 *
 * @module
 */
import { Equal } from "effect"
import * as Address from "../../model/Address.ts"
import * as Log from "../../model/Log.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as Slot from "../../model/Slot.ts"
import { become, broadcastToPeers, randomInt, reply, send, setTimer } from "../../role/Command.ts"
import type { StepContext } from "../../role/Step.ts"
import type { Action as LogAction } from "../log/Action.ts"
import { fitting } from "../log/Entry.ts"
import { stepDownAndWait } from "../log/following.ts"
import type * as Ordered from "../log/ordered/Definition.ts"
import { lead, matchedEnd, put } from "../log/ordered/replication.ts"
import { extentOf, isAtLeast } from "../log/ordered/state.ts"
import { Changing, DoViewChange, GetState, NewState, StartViewChange, type ViewstampedState } from "./state.ts"

/** The messages of a view change. */
export type Own = StartViewChange | DoViewChange | GetState | NewState

/** The messages that replicas receive. */
export type Internal = Ordered.Internal<Own>

/** An action of a replica. */
export type Action<State = ViewstampedState> = LogAction<State, Internal>

/** The settings of a replica, and the rules of Viewstamped Replication. A variant may change each. */
export interface ViewstampedRules extends Ordered.Rules<ViewstampedState, Own> {
  /** The primary of a view. All members must name the same. */
  readonly primaryOf: (view: number, members: ReadonlyArray<NodeId>) => NodeId | undefined
}

type InChange = ViewstampedState & { readonly mode: Changing }

/** The members take turns as primary (section 4). */
export const primaryOf = (view: number, members: ReadonlyArray<NodeId>): NodeId | undefined =>
  members[view % members.length]

/** Enters a later view, and tells all others. */
function* enterView(state: ViewstampedState, view: number, context: StepContext, rules: ViewstampedRules): Action {
  const { members, self } = context
  const isPrimary = rules.primaryOf(view, members) === self.node
  const follower = yield* stepDownAndWait(state, { round: view, node: self.node }, rules)
  // A replica that recovers from a lost disk only reports. If it is the primary, the view does not begin.
  if (!state.whole) return follower
  const nonce = isPrimary ? yield* randomInt(rules.nonces) : null
  yield* broadcastToPeers(self.role, StartViewChange({ view, nonce }))
  const mode = Changing({ nonce, reports: [] })
  const changing = { ...yield* become(follower, mode), mode }
  return isPrimary ? yield* beginIfReported(changing, context, rules) : changing
}

export function* startViewChange(state: ViewstampedState, context: StepContext, rules: ViewstampedRules): Action {
  return yield* enterView(state, state.view + 1, context, rules)
}

/** Tells a member of an earlier view about the current one. */
export function* refuse(state: ViewstampedState): Action {
  const { mode, view } = state
  yield* reply(StartViewChange({ view, nonce: mode._tag === "Changing" ? mode.nonce : null }))
  return state
}

/**
 * Enters the view too if it is a later one, and reports if its primary asks. The primary has the view on its disk by then. So a
 * replica that loses its disk after its report learns from the primary that it must not return to an earlier view.
 */
export function* onStartViewChange(
  state: ViewstampedState,
  { nonce, view }: StartViewChange,
  context: StepContext,
  rules: ViewstampedRules,
): Action {
  if (view < state.view) return yield* refuse(state)
  // A primary may hold a lease that depends on this replica.
  if (view > state.view && state.bound) return state
  const entered = view > state.view ? yield* enterView(state, view, context, rules) : state
  if (nonce !== null && (entered.mode._tag === "Changing" || !entered.whole)) {
    yield* reply(DoViewChange({ view, nonce, extent: extentOf(entered) }))
  }
  return entered
}

/** The primary counts a report, unless it asked for it before it lost its own disk. */
export function* onDoViewChange(
  state: InChange,
  { extent, nonce, view }: DoViewChange,
  context: StepContext,
  rules: ViewstampedRules,
): Action {
  const { mode } = state
  const { from: { node } } = context
  if (view !== state.view || nonce !== mode.nonce) return state
  // The first quorum decides whose log the primary fetches, so that all parts come from one log.
  if (hasQuorum(mode, context, rules) || hasReported(mode, node)) return state
  const counted = Changing({ ...mode, reports: [...mode.reports, { node, extent }] })
  return yield* beginIfReported({ ...state, mode: counted }, context, rules)
}

const hasReported = ({ reports }: Changing, member: NodeId): boolean => reports.some(({ node }) => node === member)

/** Whether a quorum has reported, the primary included. It counts members, so no report can count twice. */
const hasQuorum = (mode: Changing, { members, self }: StepContext, rules: ViewstampedRules): boolean =>
  rules.elects(members.filter((member) => member === self.node || hasReported(mode, member)), members)

/** Begins the view if a quorum has reported and none of them has a later log. Otherwise it asks for that log. */
function* beginIfReported(state: InChange, context: StepContext, rules: ViewstampedRules): Action {
  const { mode: { reports }, view } = state
  const { self } = context
  if (!hasQuorum(state.mode, context, rules)) return state
  const own = { node: self.node, extent: extentOf(state) }
  const best = reports.reduce((best, report) => isAtLeast(best.extent, report.extent) ? best : report, own)
  if (best === own) return yield* lead<ViewstampedState, Internal>(state, context, rules)
  const to = Address.make(best.node, self.role, self.instance)
  yield* send(to, GetState({ view, extent: best.extent, first: matchedEnd(state) }))
  return state
}

/** Sends the primary of the new view the end of this log. If the log begins later, another primary has to take over. */
export function* onGetState(
  state: ViewstampedState,
  { extent, first, view }: GetState,
  rules: ViewstampedRules,
): Action {
  const { log } = state
  if (view !== state.view || first < Log.firstIndex(log)) return state
  // A replica that has lost its disk since its report may hold another log now.
  if (!Equal.equals(extent, extentOf(state))) return state
  yield* reply(NewState({ view, first, entries: fitting(log, first, Log.endIndex(log), rules) }))
  return state
}

/** Takes over the entries, which replace those of earlier views, and asks for the rest if there is more. */
export function* onNewState(
  state: InChange,
  { entries, first, view }: NewState,
  context: StepContext,
  rules: ViewstampedRules,
): Action {
  if (view !== state.view || first !== matchedEnd(state) || entries.length === 0) return state
  yield* setTimer("Election", rules.electionTimeout)
  const taken = {
    ...state,
    log: put(state.log, first, entries, state.chosen),
    matched: Slot.advance(first, entries.length),
  }
  return yield* beginIfReported(taken, context, rules)
}
