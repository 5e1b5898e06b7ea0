/** Guesses which days will find a mutant soonest. A wrong guess only costs time. */
import crc32 from "crc-32"
import { Schema } from "effect"
import { keyOf, type Mutant } from "./instrument.ts"
import type { Answer, Day } from "./messages.ts"

/** A day, and how it goes without a mutant. */
export interface Original extends Omit<Answer, "changes"> {
  readonly day: Day
  readonly name: string
  readonly changes: ReadonlyMap<number, number>
}

/** A day has found the mutant with this key, after this many days that did not. */
export const Find = Schema.Struct({ mutant: Schema.String, day: Schema.String, after: Schema.Int })
export type Find = typeof Find.Type

/** How much a find says for its day: more if it was hard, and more if its mutant is near the one with this key. */
const weightOf = ({ after, mutant }: Find, key: string): number => {
  if (mutant === key) return 1e6
  const shares = (end: string) => mutant.startsWith(key.slice(0, key.indexOf(end) + 1))
  return Math.log2(1 + after) * (shares(":") ? 1 : shares(" ") ? 0.3 : 0.05)
}

/**
 * These days, the best first. A good day has found mutants nearby, lets this one change many values, reaches much of the
 * code, and is short. Some luck keeps all mutants from trying the same few days.
 */
export const byPromise = (
  mutant: Mutant,
  days: ReadonlyArray<Original>,
  finds: ReadonlyArray<Find>,
): ReadonlyArray<Original> => {
  const weights = new Map<string, number>()
  for (const find of finds) weights.set(find.day, (weights.get(find.day) ?? 0) + weightOf(find, keyOf(mutant)))
  const promiseOf = ({ changes, cpuMs, day, name }: Original): number => {
    // The days of views run the logs too, but check them less closely.
    const closeness = day.subject === "views" ? 0.02 : 1
    const luck = 1 + (crc32.str(`${keyOf(mutant)} ${name}`) >>> 0) / 2 ** 32
    const reach = (1 + (changes.get(mutant.id) ?? 0)) ** 0.4 * changes.size ** 2
    return closeness * luck * Math.sqrt(1 + (weights.get(name) ?? 0)) * reach / (cpuMs + 100) ** 1.2
  }
  return days.map((day) => ({ day, promise: promiseOf(day) })).sort((a, b) => b.promise - a.promise).map(({ day }) =>
    day
  )
}
