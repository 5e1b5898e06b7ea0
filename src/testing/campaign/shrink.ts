/**
 * Searches for the smallest schedule that makes a day fail.
 *
 * @module
 */
import { Clock, Effect } from "effect"
import { Shrink } from "../faults/mod.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import type { Failure, Team } from "./Team.ts"
import type { Verdict } from "./Verdict.ts"

/** The result of the search. */
export interface Shrunk {
  /** The verdict on the same day with the smallest schedule that makes it fail in the same way. */
  readonly verdict: Verdict
  /** How many days were simulated. */
  readonly trials: number
}

/** The kind of the first violation. A day that fails with another kind is a different finding. */
const kindOf = ({ violations }: Verdict): string | undefined => violations[0]?.kind

/** The limits of the search. */
export interface ShrinkOptions<E = never, R = never> {
  /** The largest number of days to simulate. Default: 400. */
  readonly maxTrials?: number
  /** No day begins after this time, in real milliseconds. Default: without limit. */
  readonly withinMs?: number
  /** Called after each day, with the number of days and of strikes in the smallest schedule so far. */
  readonly told?: (trials: number, strikes: number) => Effect.Effect<void, E, R>
}

/** Tries smaller and smaller schedules, within the limits. Sizes, settings and load stay the same. */
export const shrink: <E = never, R = never>(
  failed: Verdict,
  durationMs: number,
  team: Team,
  options?: ShrinkOptions<E, R>,
) => Effect.Effect<Shrunk, Failure | E, R> = Effect.fnUntraced(function* (failed, durationMs, team, options = {}) {
  const { maxTrials = 400, told = () => Effect.void, withinMs = Infinity } = options
  const clock = yield* Clock.Clock
  const endsAtMs = monotonicMs(clock) + withinMs
  const { nodes, schedule, seed, subject } = failed
  const day = { subject, seed, durationMs, ...nodes === undefined ? {} : { nodes } }
  const search = Shrink.shrink(schedule)
  let verdict = failed
  let trials = 0
  for (let step = search.next(); step.done !== true && trials < maxTrials; trials++) {
    if (monotonicMs(clock) >= endsAtMs) break
    const tried = yield* Effect.catchTag(
      team.live({ ...day, schedule: step.value }),
      "DayUnfinished",
      () => Effect.undefined,
    )
    const isSame = tried !== undefined && kindOf(tried) === kindOf(failed)
    if (isSame) verdict = tried
    yield* told(trials + 1, verdict.schedule.strikes.length)
    step = search.next(isSame)
  }
  return { verdict, trials }
})
