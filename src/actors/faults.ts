/**
 * What becomes of an entry that cannot take effect now: it keeps its place, and is tried again after a pause.
 *
 * @module
 */
import { Cause, Effect } from "effect"
import * as Table from "../model/Table.ts"
import type { Program } from "../replicated/ReplicatedService.ts"
import * as limits from "./limits.ts"
import type { Now } from "./Now.ts"
import * as Outbox from "./Outbox.ts"

/** An entry that is due again after a while. */
export const postponed = (entry: Outbox.Entry, waitMs: number, { dateMs, nowMs }: Now): Outbox.Entry =>
  entry.kind === "timer" ? { ...entry, dateMs: dateMs + waitMs } : { ...entry, dueMs: nowMs + waitMs }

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

export const warn = ({ actor, kind, procedure, service }: Outbox.Entry, problem: string): Effect.Effect<void> =>
  Effect.logWarning(`the ${kind} ${service}.${procedure} from ${actor} ${problem}; see "synod messages list"`)

export const reasonOf = (cause: Cause.Cause<unknown>): string =>
  Cause.prettyErrors(cause).map(({ message }) => message).join()
