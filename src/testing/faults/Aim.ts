/**
 * Draws aimed faults. A fault at a random time seldom hits the few milliseconds in which a protocol is vulnerable, and
 * most bugs need several such hits in a row.
 *
 * @module
 */
import type { Random } from "effect"
import { checkOptions } from "../../internal/options.ts"
import { Dice } from "./Dice.ts"
import * as Draw from "./Draw.ts"
import { episodeWithin } from "./episodes.ts"
import { classOf, isLie } from "./Fault.ts"
import { drawForms } from "./Kinds.ts"
import type { Schedule, Strike } from "./Schedule.ts"

/** The share of all runs that have aimed faults. */
const aimedShare = 2 / 3

const [minEpisodeMs, maxEpisodeMs] = [5000, 15_000]

/** Draws a schedule as `Draw.schedule` does, and on most runs replaces most of its strikes with aimed ones. Lies stay. */
export const schedule = (random: Random.Random, options: Draw.Options): Schedule => {
  checkOptions("Aim.schedule", options, drawForms, "misspellings")
  const { durationMs, maxDown, nodes } = options
  const unaimed = Draw.schedule(random, options)
  const { faulty } = unaimed
  const dice = new Dice(random)
  if (!dice.isDrawn(aimedShare)) return unaimed
  const aimed: Array<Strike> = []
  for (let atMs = 0; atMs < durationMs;) {
    const forMs = Math.min(dice.spread(minEpisodeMs, maxEpisodeMs), durationMs - atMs)
    for (const fault of episodeWithin(dice, faulty, options)) aimed.push({ atMs, forMs, fault })
    atMs += forMs + dice.below(1000)
  }
  // A cluster that random faults keep from working gives no cues. Other crashes could take too many nodes down.
  const isKept = ({ fault }: Strike) =>
    isLie(fault) ||
    (dice.isDrawn(1 / 8) && (maxDown >= nodes.length || ["omission", "timing"].includes(classOf(fault._tag))))
  const strikes = [...aimed, ...unaimed.strikes.filter(isKept)]
  return { ...unaimed, strikes: strikes.sort((one, other) => one.atMs - other.atMs) }
}
