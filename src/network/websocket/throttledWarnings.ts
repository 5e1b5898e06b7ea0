/**
 * Warnings about the network, at a bounded rate.
 *
 * @module
 */
import { Effect } from "effect"
import * as ThrottledLog from "../../internal/time/ThrottledLog.ts"
import { printable } from "./printable.ts"

/** The longest line, in characters. A line may quote what a stranger has sent. */
const mostLength = 1000

/** Logs a warning on one line, unless one of the same kind was logged within the last second, or within `withinMs`. */
export type Warn = (kind: string, problem: string, withinMs?: number) => void

/** Makes a log for warnings. Use few kinds, and none that others can choose. */
export const make: Effect.Effect<Warn> = Effect.map(
  ThrottledLog.make,
  (log) => (kind, problem, withinMs) =>
    log(kind, Effect.suspend(() => Effect.logWarning(printable(problem, mostLength))), withinMs),
)
