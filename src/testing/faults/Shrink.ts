/**
 * Shrinks a failing schedule while it still fails: first to fewer strikes, then to milder ones.
 *
 * @module
 */
import { drop } from "./drop.ts"
import type { Fault } from "./Fault.ts"
import type { Schedule, Strike } from "./Schedule.ts"

/** A search for a smaller schedule. It yields candidates, expects whether each one fails, and returns the smallest. */
export type Search = Generator<Schedule, Schedule, boolean>

/** Milder forms of a fault, if it has any. */
const milder = (fault: Fault): ReadonlyArray<Fault> => {
  switch (fault._tag) {
    case "Crash":
    case "CrashOnCue":
      return [{ ...fault, disk: "kept" }]
    case "Disturb":
      return [
        { ...fault, loss: 0 },
        { ...fault, duplication: 0 },
        { ...fault, reordering: 0 },
        { ...fault, minDelayMs: 0, maxDelayMs: 0 },
        ...fewerDirections(fault),
      ]
    case "Withhold":
      return fewerDirections(fault)
    case "Drift":
      return [{ ...fault, rate: 1 + Math.trunc((fault.rate - 1) * 50) / 100 }]
    case "Jump":
      // JSON has no negative zero.
      return [{ ...fault, ms: Math.trunc(fault.ms / 2) + 0 }]
    case "Pause":
      return [{ _tag: "Pause", node: fault.node }]
    case "SlowDisk":
      return [{ ...fault, syncMs: Math.floor(fault.syncMs / 2) }]
    default:
      return []
  }
}

const fewerDirections = (fault: Extract<Fault, { readonly _tag: "Disturb" | "Withhold" }>): ReadonlyArray<Fault> => {
  const { directions } = fault
  if (directions === "all") return []
  return directions.map((_, index) => ({ ...fault, directions: directions.toSpliced(index, 1) }))
}

/** Simpler forms of a strike, the simplest first. */
const simpler = (strike: Strike): ReadonlyArray<Strike> => {
  const { again, atMs, fault, forMs } = strike
  const candidates: Array<Strike> = []
  if (again !== undefined) {
    candidates.push(forMs === undefined ? { atMs, fault } : { atMs, forMs, fault })
    const times = Math.floor(again.times / 2)
    if (times > 0) candidates.push({ ...strike, again: { ...again, times } })
  }
  if (forMs !== undefined) {
    for (const part of [10, 2]) candidates.push({ ...strike, forMs: Math.ceil(forMs / part) })
  }
  for (const other of milder(fault)) candidates.push({ ...strike, fault: other })
  return candidates.filter((candidate) => JSON.stringify(candidate) !== JSON.stringify(strike))
}

/** Simplifies each strike for as long as the schedule still fails. */
function* simplifyStrikes(schedule: Schedule): Search {
  let strikes = schedule.strikes
  for (let index = 0; index < strikes.length; index++) {
    let candidates = strikes.slice(index, index + 1).flatMap(simpler)
    while (candidates.length > 0) {
      const [candidate, ...others] = candidates
      const changed = candidate === undefined ? strikes : strikes.with(index, candidate)
      if (candidate !== undefined && (yield { ...schedule, strikes: changed })) {
        strikes = changed
        candidates = [...simpler(candidate)]
      } else candidates = others
    }
  }
  return { ...schedule, strikes }
}

/**
 * Searches for the smallest schedule that still fails. This can take many trials: the caller may stop at any time and
 * keep the last candidate that failed.
 */
export function* shrink(schedule: Schedule): Search {
  let smallest = schedule
  while (true) {
    const fewer = yield* drop(smallest.strikes, (strikes) => ({ ...schedule, strikes }))
    const simple = yield* simplifyStrikes(fewer)
    if (simple === fewer || JSON.stringify(simple) === JSON.stringify(fewer)) return simple
    smallest = simple
  }
}
