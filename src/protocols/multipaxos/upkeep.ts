/**
 * How a leader helps followers that miss something: it repeats slots in flight, and sends chosen ones.
 *
 * @module
 */
import * as Log from "../../model/Log.ts"
import * as Slot from "../../model/Slot.ts"
import { reply, send } from "../../role/Command.ts"
import { violated } from "../../role/invariant.ts"
import type { Situation } from "../../role/Step.ts"
import { sendParts, sentSlots } from "../log/catchUp.ts"
import * as Entry from "../log/Entry.ts"
import { stepDownAndWait } from "../log/following.ts"
import * as Heartbeat from "../log/heartbeat.ts"
import type { CatchUp } from "../log/messages.ts"
import { isOnItsWay, resendLost } from "../log/resending.ts"
import type { Action, Rules } from "./Action.ts"
import { Accept, Learn } from "./messages.ts"
import type { InMode, Leader } from "./state.ts"

/** Sends a heartbeat. Members that have lost slots in flight get them again. */
export function* beat(state: InMode<Leader>, situation: Situation, rules: Rules): Action {
  const { chosen, log, mode: { inFlight, overdue }, promised: ballot } = state
  // This ballot is over. The next leader takes a higher one, even if it is this replica again.
  if (Heartbeat.hasLostQuorum(state.mode, rules)) return yield* stepDownAndWait(state, ballot, rules)
  const repaired = yield* resendLost(state, situation, rules, function* (to): Action<void> {
    for (let slot = chosen; slot < overdue; slot = Slot.advance(slot)) {
      const { accepted } = Log.get(inFlight, slot) ?? violated(`slot ${slot} is neither decided nor in flight`)
      const { commands } = Entry.entryAt(log, slot)
      if (!accepted.includes(to.node)) yield* send(to, Accept({ ballot, slot, commands, chosen }))
    }
  })
  const leading = yield* Heartbeat.beat(repaired, situation, rules)
  // Ask all members first again. Otherwise a slow member, not slow enough for others to step in, would stay in the quorum for ever.
  // The last quorum stays in front, because the leader hands over to the first of them.
  const quorum = [...new Set([...leading.mode.quorum, ...situation.members])]
  return { ...leading, mode: { ...leading.mode, quorum } }
}

/** Tells a follower what was chosen, as much as one message holds, or sends the snapshot if the log begins later. */
export function* answerCatchUp(
  state: InMode<Leader>,
  request: CatchUp,
  situation: Situation,
  rules: Rules,
): Action {
  const { chosen, log, promised: ballot } = state
  const { first } = request
  if (first >= chosen || isOnItsWay(state, request, situation)) return state
  if (first < Log.firstIndex(log)) return yield* sendParts(state, request, situation, rules)
  const slots = Entry.fitting(log, first, chosen, rules).map(({ commands }) => commands)
  yield* reply(Learn({ ballot, first, slots, chosen }))
  return yield* sentSlots(state, { first, count: slots.length }, situation, rules)
}
