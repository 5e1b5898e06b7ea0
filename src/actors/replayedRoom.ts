/**
 * The room of an outbox where old calls run again. See `replayed.ts`, and `Room.ts` for the rule elsewhere.
 *
 * @module
 */
import * as Table from "../model/Table.ts"
import { maxLaneLength } from "./limits.ts"
import * as Outbox from "./Outbox.ts"

/** The most that the messages and jobs of a type may weigh. The handlers of messages may fill only half of it. */
const maxWeight = 268_435_456

/** Why there is no room for an entry; `undefined` if there is. */
export const lackOfRoom = (outbox: Outbox.Outbox, draft: Outbox.Draft): string | undefined => {
  const most = draft.hops === 0 ? maxWeight : maxWeight / 2
  if (Table.weight(Table.unlocked(outbox)) + Outbox.weightOf(draft) > most) {
    return "too many messages and jobs of its type wait"
  }
  if (!Outbox.isLaneFull(outbox, draft)) return undefined
  return `${maxLaneLength} of its ${draft.kind}s wait already for ${draft.lane}`
}
