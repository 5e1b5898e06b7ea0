/**
 * How a leader decides slots.
 *
 * @module
 */
import * as Log from "../../model/Log.ts"
import * as Slot from "../../model/Slot.ts"
import { broadcastToPeers, emit, send } from "../../role/Command.ts"
import { invariant } from "../../role/invariant.ts"
import type { Situation } from "../../role/Step.ts"
import type { Action, Rules } from "./Action.ts"
import { entryAt } from "./Entry.ts"
import { Decided } from "./events.ts"
import { Heartbeat, ProposalsDecided } from "./messages.ts"
import { numbered } from "./resending.ts"
import type { Leads, LogState } from "./state.ts"

/** Decides all slots below `end`, which a quorum holds, and tells their clients. `mode` takes the place of the leader's mode. */
export function* decide<State extends LogState, Leading extends State & Leads>(
  state: Leading,
  mode: Leading["mode"],
  end: Slot.Slot,
  situation: Situation,
  rules: Rules<State>,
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
    const heartbeat = Heartbeat({ ballot: rules.ballotOf(state, situation), chosen: slot, ...numbered(mode.beats) })
    yield* broadcastToPeers(situation.self.role, heartbeat, { whenQuiet: true })
  }
  return { ...state, chosen: slot, mode: { ...mode, inFlight } }
}
