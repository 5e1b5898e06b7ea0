/**
 * The regular dates of a repeating timer, which it keeps while it is due at another date.
 *
 * @module
 */
import type { Entry } from "./Outbox.ts"

/** The fields of a timer that say when it is due. */
export type Dated = Pick<Entry, "everyMs" | "moved"> & { readonly dateMs: number }

/** One of its regular dates. An older version leaves `moved` behind when it replaces a timer, so we use it only if its date still matches. */
export const regularMsOf = ({ dateMs, moved }: Dated): number => moved?.toMs === dateMs ? moved.fromMs : dateMs

/** The fields that make a timer due at another date. */
export const movedTo = (timer: Dated, toMs: number): Dated =>
  timer.everyMs === undefined ? { dateMs: toMs } : { dateMs: toMs, moved: { fromMs: regularMsOf(timer), toMs } }
