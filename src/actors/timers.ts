/**
 * What becomes of a timer that is due.
 *
 * @module
 */
import { Result } from "effect"
import { ofText } from "../model/hash.ts"
import * as Table from "../model/Table.ts"
import { abridged } from "./abridged.ts"
import { oldUntilMs } from "./deletion/Deletions.ts"
import { regularMsOf } from "./grid.ts"
import type { Now } from "./Now.ts"
import * as Outbox from "./Outbox.ts"
import { lackOfRoom } from "./replayedRoom.ts"
import { Room } from "./Room.ts"
import type { System } from "./Type.ts"

type Outbox = Outbox.Outbox

/** A timer is gone, or set for its next regular date, before its handler runs. So that can set or cancel it. */
export const fired = (outbox: Outbox, due: Outbox.Timer, { dateMs }: Now): Outbox => {
  const { everyMs } = due
  if (everyMs === undefined) return Table.remove(outbox, Outbox.keyOf(due))
  const { fault: _fault, moved: _moved, ...timer } = due
  const gridMs = regularMsOf(due)
  const missed = Math.max(0, Math.floor((dateMs - gridMs) / everyMs))
  return Table.set(outbox, { ...timer, hops: 0, dateMs: gridMs + (missed + 1) * everyMs })
}

const isRepeatOf = ({ everyMs, payload, procedure }: Outbox.Timer, earlier: Outbox.Entry): boolean =>
  everyMs !== undefined && earlier.wasTimer === true && earlier.procedure === procedure && earlier.payload === payload

/**
 * Keeps a timer's failure for an operator; `undefined` if there is no room. One entry counts all failures of a repeating one.
 *
 * A deletion that is under way tells old failures by their time. So a new one shares no entry with those, and joins its lane later.
 */
export const park = (
  { deletions, outbox }: System,
  timer: Outbox.Timer,
  error: string,
  now: Now,
): Outbox | undefined => {
  if (now.isReplayed) {
    const lack = lackOfRoom(outbox, { ...timer, kind: "failed", hops: 1 })
    return lack === undefined ? Outbox.park(outbox, timer, error, now.nowMs) : undefined
  }
  const failed = { ...Outbox.failed(timer, error), wasTimer: true } as const
  const earlier = Outbox.lastOf(outbox, failed)
  const oldMs = oldUntilMs(deletions, timer.actor)
  if (earlier !== undefined && Outbox.joinedMsOf(earlier) > oldMs && isRepeatOf(timer, earlier)) {
    return Table.set(outbox, Outbox.withFault(earlier, error))
  }
  // Nobody knows when an operator will come, so it must leave room for today's work.
  const kept = new Room(1).charge(failed, { type: timer.service, outbox, isLater: true })
  return Result.isSuccess(kept) ? Outbox.append(outbox, kept.success, Math.max(now.nowMs, oldMs + 1)) : undefined
}

/** What all dates of a timer have in common. With a fractional period, rounding would change that. */
const phaseOf = (timer: Outbox.Timer): number => {
  const { dateMs, everyMs } = timer
  if (everyMs === undefined) return dateMs
  return Number.isInteger(everyMs) ? (regularMsOf(timer) % everyMs + everyMs) % everyMs : 0
}

/**
 * Tells a timer from another of its name, since both have the same key. It stays the same while a timer repeats, or is tried again.
 * Other entries have none.
 */
export const fingerprintOf = (entry: Outbox.Entry): number | undefined => {
  const { entry: timer, _tag } = Outbox.variantOf(entry)
  if (_tag !== "Timer") return undefined
  const { everyMs, fault, payload, procedure } = abridged(timer)
  return ofText(JSON.stringify([procedure, payload, everyMs, fault === undefined ? phaseOf(timer) : "stuck"]))
}
