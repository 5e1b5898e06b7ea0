/**
 * How a leader helps followers that miss something: it repeats slots in flight, and sends chosen ones.
 *
 * @module
 */
import * as Address from "../../model/Address.ts"
import * as Log from "../../model/Log.ts"
import * as Slot from "../../model/Slot.ts"
import { reply, send } from "../../role/Command.ts"
import type { Situation } from "../../role/Step.ts"
import * as Entry from "../log/Entry.ts"
import { stepDownAndWait } from "../log/following.ts"
import * as Heartbeat from "../log/heartbeat.ts"
import type { CatchUp } from "../log/messages.ts"
import { sendParts } from "../log/transfer.ts"
import { hole } from "./accepted.ts"
import type { Action, Rules } from "./Action.ts"
import { Accept, Learn } from "./messages.ts"
import type { InMode, Leader } from "./state.ts"

/** Sends a heartbeat. Slots that were in flight at the last one already go again to the members that have not accepted them. */
export function* beat(state: InMode<Leader>, situation: Situation, rules: Rules): Action {
  const { chosen, log, mode: { inFlight, overdue }, promised: ballot } = state
  // This ballot is over. The next leader takes a higher one, even if it is this replica again.
  if (Heartbeat.hasLostQuorum(state.mode, rules)) return yield* stepDownAndWait(state, ballot, rules)
  const leading = yield* Heartbeat.beat(state, situation, rules)
  const { members, self } = situation
  for (let slot = chosen; slot < overdue; slot = Slot.advance(slot)) {
    const { commands } = Log.get(log, slot) ?? hole
    const accepted = Log.get(inFlight, slot)?.accepted ?? []
    for (const member of members) {
      if (accepted.includes(member)) continue
      yield* send(Address.make(member, self.role, self.instance), Accept({ ballot, slot, commands, chosen }))
    }
  }
  // Ask all members first again. Otherwise a slow member, not slow enough for others to step in, would stay in the quorum for ever.
  const quorum = members
  return { ...leading, mode: { ...leading.mode, quorum, overdue: Slot.advance(chosen, Log.length(inFlight)) } }
}

/** Tells a follower what was chosen, as much as one message holds, or sends the snapshot if the log begins later. */
export function* answerCatchUp(
  state: InMode<Leader>,
  { first, received }: CatchUp,
  situation: Situation,
  rules: Rules,
): Action {
  const { chosen, log, promised: ballot } = state
  if (first < Log.firstIndex(log)) {
    yield* sendParts(state, received, situation, rules)
    return state
  }
  const slots = Entry.fitting(log, first, chosen, rules).map(({ commands }) => commands)
  if (slots.length > 0) yield* reply(Learn({ ballot, first, slots, chosen }))
  return state
}
