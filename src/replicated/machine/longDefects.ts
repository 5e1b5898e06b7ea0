/**
 * Shortens a defect that quotes too much. Every node would store it as an answer, and log it.
 *
 * @module
 */
import { Formatter } from "effect"

/** In UTF-16 units. */
export const maxDefectLength: number = 2 ** 16

/** The defect itself, or an error with the start of its text. */
export const shortenDefect = (defect: unknown): unknown => {
  const text = defect instanceof Error ? String(defect.message) : Formatter.format(defect)
  if (text.length <= maxDefectLength) return defect
  const note = `… (cut from ${text.length} characters; a defect has at most ${maxDefectLength})`
  return new Error(text.slice(0, maxDefectLength - note.length).toWellFormed() + note)
}
