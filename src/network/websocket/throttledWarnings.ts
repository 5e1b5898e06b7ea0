/**
 * Logs warnings about the network at a bounded rate, and makes the text of strangers safe for the log.
 *
 * @module
 */
import { Effect } from "effect"
import * as ThrottledLog from "../../internal/time/ThrottledLog.ts"

/** Control characters, line breaks, invisible characters, and characters that reorder the text around them. */
const unprintable = /[\p{C}\p{Zl}\p{Zp}]/gu

const escaped = (character: string): string => `\\u{${character.codePointAt(0)?.toString(16)}}`

/**
 * The text on one line, cut to `maxLength`, with an escape such as `\u{1b}` for each character that a terminal would
 * obey.
 */
export const printable = (text: string, maxLength = 100): string => {
  const shown = text.slice(0, maxLength).replace(unprintable, escaped)
  return text.length > maxLength ? `${shown}…` : shown
}

/** The longest line, in characters. A line may quote what a stranger has sent. */
const maxLineLength = 1000

/** Logs a warning on one line, unless one of the same kind was logged within the last second, or within `withinMs`. */
export type Warn = (kind: string, problem: string, withinMs?: number) => void

/** Makes a log for warnings. Use few kinds, and none that others can choose. */
export const make: Effect.Effect<Warn> = Effect.map(
  ThrottledLog.make,
  (log) => (kind, problem, withinMs) =>
    log(kind, Effect.suspend(() => Effect.logWarning(printable(problem, maxLineLength))), withinMs),
)
