/**
 * A moment in the history of a cluster, as a user names it.
 *
 * @module
 */
import { Option } from "effect"

/** Only the writes before a time count, or only the slots below a number. */
export type Until = { readonly timeMs: number } | { readonly slot: number }

/** How to write a time. */
export const times = "a date with a time and its zone, such as 2031-05-04T14:30:00Z or 2031-05-04T16:30+02:00"

const form = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?(?:Z|UTC|([+-]\d\d)(?::?(\d\d))?)$/i

/** Reads a time. Without its zone, it would mean different moments on different machines. */
export const parseTime = (text: string): Option.Option<number> => {
  const found = form.exec(text.trim())
  if (found === null) return Option.none()
  const [, date, minute, second = "00", fraction = "", zoneHours = "+00", zoneMinutes = "00"] = found
  const local = `${date}T${minute}:${second}.${fraction.padEnd(3, "0").slice(0, 3)}`
  const timeMs = Date.parse(`${local}${zoneHours}:${zoneMinutes}`)
  // `Date` takes the 30th of February for a day in March.
  return Number.isNaN(timeMs) || new Date(`${local}Z`).toJSON() !== `${local}Z` ? Option.none() : Option.some(timeMs)
}
