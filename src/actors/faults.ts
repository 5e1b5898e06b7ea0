/**
 * What becomes of an entry that cannot take effect now: it keeps its place, and is tried again after a pause.
 *
 * @module
 */
import { Cause, Effect } from "effect"
import { orUnprintable } from "../internal/messageOf.ts"
import { violated } from "../internal/invariant.ts"
import * as Table from "../model/Table.ts"
import type { Stop } from "../replicated/machine/service/Service.ts"
import { LogTopic } from "../replicated/machine/run/telemetry.ts"
import type { Program } from "../replicated/ReplicatedService.ts"
import { movedTo } from "./grid.ts"
import * as limits from "./limits.ts"
import type { Now } from "./Now.ts"
import * as Outbox from "./Outbox.ts"

/** An entry that is due again after a while. A repeating timer remembers its regular dates. */
export const postponed = (entry: Outbox.Entry, waitMs: number, { dateMs, isReplayed, nowMs }: Now): Outbox.Entry => {
  if (entry.dateMs === null) return { ...entry, dueMs: nowMs + waitMs }
  if (isReplayed) return { ...entry, dateMs: dateMs + waitMs }
  return { ...entry, ...movedTo({ ...entry, dateMs: entry.dateMs }, dateMs + waitMs) }
}

/** Lists an entry as faulty, and postpones it. */
export function* backOff(
  outbox: Outbox.Outbox,
  entry: Outbox.Entry,
  error: string,
  now: Now,
  maxWaitMs: number = limits.maxRetryMs,
): Program<Outbox.Outbox> {
  const faulty = Outbox.withFault(entry, error)
  const waitMs = Math.min(limits.firstRetryMs * 2 ** (faulty.fault.attempts - 1), maxWaitMs)
  if (entry.fault === undefined) yield* warn(entry, `is stuck, and will be tried again: ${error}`)
  return Table.set(outbox, postponed(faulty, waitMs, now))
}

/** Postpones a message whose channel is full. A channel usually drains fast, so the first pauses do not count as faults. */
export function* awaitRoom(
  outbox: Outbox.Outbox,
  entry: Outbox.Entry,
  reason: string,
  now: Now,
  maxWaitMs?: number,
): Program<Outbox.Outbox> {
  const pauseMs = entry.pauseMs === undefined ? limits.firstLookMs : 2 * entry.pauseMs
  if (pauseMs >= limits.firstRetryMs) return yield* backOff(outbox, entry, reason, now, maxWaitMs)
  return Table.set(outbox, postponed({ ...entry, pauseMs }, pauseMs, now))
}

/** Lists an entry whose handler has died for lack of room. */
export function* refused(outbox: Outbox.Outbox, entry: Outbox.Entry, error: string, now: Now): Program<Outbox.Outbox> {
  const listed = yield* backOff(outbox, entry, error, now)
  return Table.modify(listed, Outbox.keyOf(entry), (faulty) => amended(faulty, { lackedRoom: true }))
}

/** Lists an entry whose handler was stopped. One that has had its whole time limit must not cost others that again. */
export function* stopped(outbox: Outbox.Outbox, entry: Outbox.Entry, stop: Stop, now: Now): Program<Outbox.Outbox> {
  const earlier = entry.fault?.allowance === "short" && !stop.endsProcess ? entry.fault : undefined
  const listed = yield* backOff(
    outbox,
    entry,
    earlier?.error ?? `${stop.message}, and then run "synod messages retry"`,
    now,
  )
  const allowance = stop.endsProcess ? "none" : stop.hadFullLimit || earlier !== undefined ? "short" : undefined
  return Table.modify(
    listed,
    Outbox.keyOf(entry),
    (faulty) => amended(faulty, { wasStopped: true, ...allowance && { allowance } }),
  )
}

const amended = (entry: Outbox.Entry, parts: Partial<Outbox.Fault>): Outbox.Entry => ({
  ...entry,
  fault: { ...entry.fault ?? violated("an entry without a fault is amended"), ...parts },
})

/** A faulty entry whose next try gets its whole time limit, or the time that a new one would get. */
export const forRetry = (entry: Outbox.Entry, asNew: boolean): Outbox.Entry => {
  const { attempts, error } = entry.fault ?? violated("an entry without a fault is retried")
  return asNew ? { ...entry, fault: { attempts, error } } : amended(entry, { allowance: "full" })
}

/** One call can make thousands of entries fail, so the node logs only so many lines for each procedure. */
export const warn = (
  { actor, kind, procedure, service }: Outbox.Entry,
  problem: string,
  command: "messages" | "queues" = "messages",
): Effect.Effect<void> => {
  const start = problem.slice(0, 2 * limits.maxErrorLength)
  const line = `the ${kind} ${service}.${procedure} from ${actor} ${start}; see "synod ${command} list"`
  return Effect.provideService(Effect.logWarning(line), LogTopic, `warnings about ${service}.${procedure}`)
}

export const reasonOf = (cause: Cause.Cause<unknown>): string =>
  orUnprintable(() => Cause.prettyErrors(cause).map(({ message }) => message).join())
