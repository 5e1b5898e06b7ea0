/**
 * What workflows and queues share in counting their work.
 *
 * @module
 */
import { Iterable } from "effect"

/** The names that one answer counts. Each takes a few searches per state. */
const namesAtOnce = 200

/** The names for one answer, and the one after which the next answer starts. */
export const pageOfNames = (
  all: Iterable<string>,
): { readonly names: ReadonlyArray<string>; readonly next: string | null } => {
  const names = Array.from(Iterable.take(all, namesAtOnce))
  return { names, next: names[namesAtOnce - 1] ?? null }
}

/** An age for a gauge, which has no `null`. */
export const secondsOf = (ageMs: number | null): number => ageMs === null ? 0 : Math.max(ageMs, 0) / 1000
