/**
 * The primary orders commands, forwards them, and answers when every backup has them.
 *
 * @module
 */
import * as Log from "../../model/Log.ts"
import { Slot } from "../../model/Slot.ts"
import { broadcastToPeers, send } from "../../role/Command.ts"
import { violated } from "../../role/invariant.ts"
import type { Situation } from "../../role/Step.ts"
import { decide } from "../log/deciding.ts"
import { ProposalsDecided } from "../log/messages.ts"
import { lead } from "../log/ordered/replicating.ts"
import type { Leading } from "../log/ordered/state.ts"
import { StartView } from "./messages.ts"
import type { Action, Rules } from "./rules.ts"
import type { ServerState } from "./state.ts"
import { nodesOf } from "./View.ts"

/** The state of a primary. */
export type Primary = Leading<ServerState>

/**
 * The last arguments of a leader's shared actions: only the servers of the view count, and all of them are needed. Entries
 * may leave before the sync (`phase1` above 1), since a primary that crashes never serves in its view again.
 */
export const withinView = ({ view }: ServerState, situation: Situation, rules: Rules): readonly [Situation, Rules] => {
  const members = nodesOf(view)
  const quorums = { phase1: members.length, phase2: members.length }
  return [{ self: situation.self, from: situation.from, members }, { ...rules, quorums }]
}

/** Begins to serve in `state.view`, and so acknowledges it. A primary that goes on keeps the clients that wait. */
export function* begin(state: ServerState, situation: Situation, rules: Rules): Action {
  const { log, mode: before, view } = state
  yield* broadcastToPeers(situation.self.role, StartView({ view, start: Slot.make(Log.endIndex(log)) }))
  const [within] = withinView(state, situation, rules)
  // With these quorums nothing leaves before the view is on disk, and nothing is decided without its clients.
  const held = { ...rules, quorums: { phase1: 1, phase2: Infinity } }
  const begun = yield* lead<ServerState>({ ...state, inStep: view.number }, within, held)
  if (begun.mode._tag !== "Leader") return begun
  const waiting = before._tag === "Leader" ? before.inFlight : begun.mode.inFlight
  const end = Slot.make(Log.endIndex(begun.log))
  const inFlight = Log.appendAll(waiting, Log.slice(begun.mode.inFlight, Log.endIndex(waiting), end))
  const primary = { ...begun, mode: { ...begun.mode, inFlight } }
  return view.backups.length > 0 ? primary : yield* decide(primary, primary.mode, end, within, rules)
}

/** Answers the clients of all slots in flight, although no backup may have them. The slots are decided as late as ever. */
export function* acknowledgeEarly(state: Primary): Action<Primary> {
  let { inFlight } = state.mode
  for (let slot: number = state.chosen; slot < Log.endIndex(inFlight); slot++) {
    const { askers } = Log.get(inFlight, slot) ?? violated(`slot ${slot} is neither decided nor in flight`)
    for (const { client, requests } of askers) {
      yield* send(client, ProposalsDecided({ slot: Slot.make(slot), requests }))
      inFlight = Log.set(inFlight, slot, { askers: [] })
    }
  }
  return { ...state, mode: { ...state.mode, inFlight } }
}
