/**
 * Shortens a defect that quotes too much. Every node would store it as an answer, and log it.
 *
 * @module
 */
import { textOfDefect, unprintable } from "../../../internal/messageOf.ts"

/** In UTF-16 units. */
export const maxDefectLength: number = 2 ** 16

/** The defect itself, or an error with as much of its text as can be kept. */
export const shortenDefect = (defect: unknown): unknown => {
  const text = textOfDefect(defect)
  if (text === unprintable) return new Error(text)
  if (text.length <= maxDefectLength) return defect
  const note = `… (cut from ${text.length} characters; a defect has at most ${maxDefectLength})`
  return new Error(text.slice(0, maxDefectLength - note.length).toWellFormed() + note)
}
