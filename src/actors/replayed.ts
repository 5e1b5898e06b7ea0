/**
 * Under PBFT and Mencius the log holds commands, and every later version runs them again. Each must keep its outcome, so there
 * actors keep their first rules for room, timers, callers and deletions.
 *
 * @module
 */
import * as Table from "../model/Table.ts"
import type { Call } from "../replicated/ReplicatedService.ts"
import { maxLaneLength } from "./limits.ts"
import * as Outbox from "./Outbox.ts"

/** Whether every replica runs this call, now and after any upgrade. */
export const isReplayed = ({ refuse }: Call): boolean => refuse === undefined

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
