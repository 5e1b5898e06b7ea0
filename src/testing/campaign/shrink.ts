import { Clock, Effect } from "effect"
import { checkOptions } from "../../internal/options.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { Shrink } from "../faults/mod.ts"
import { endOf, idleAt, isIdle, type Schedule } from "../faults/Schedule.ts"
import type { Verdict } from "./Verdict.ts"
import type { Failure, WorkerPool } from "./WorkerPool.ts"

/** The result of the search. */
export interface Shrunk {
  /** The verdict on the same day with the smallest schedule that makes it fail in the same way. */
  readonly verdict: Verdict
  /** How many days were simulated. */
  readonly trials: number
}

/** The kind of the first violation. A day that fails with another kind is a different finding. */
const kindOf = ({ violations }: Verdict): string | undefined =>
  violations.length === 0 ? undefined : violations.find(({ isCost }) => !isCost)?.kind ?? "cost"

/**
 * Shrinks a schedule. The strike that ends last may then be needed only because it makes the day long enough. If so, an
 * idle one takes its place, and its time is halved for as long as the day still fails.
 */
function* shrinkDay(schedule: Schedule): Shrink.Search {
  const least = yield* Shrink.shrink(schedule)
  const endMs = endOf(least)
  const last = least.strikes.findLast((strike) => endOf({ ...least, strikes: [strike] }) === endMs)
  if (last === undefined) return least
  const others = least.strikes.filter((strike) => strike !== last)
  const until = (atMs: number) => ({ ...least, strikes: [...others, idleAt(atMs)].toSorted((a, b) => a.atMs - b.atMs) })
  if (!isIdle(last) && !(yield until(endMs))) return least
  let untilMs = endMs
  while (untilMs > 1 && (yield until(Math.floor(untilMs / 2)))) untilMs = Math.floor(untilMs / 2)
  return isIdle(last) && untilMs === endMs ? least : yield* shrinkDay(until(untilMs))
}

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
  pool: WorkerPool,
  options?: ShrinkOptions<E, R>,
) => Effect.Effect<Shrunk, Failure | E, R> = Effect.fnUntraced(function* (failed, durationMs, pool, options = {}) {
  checkOptions("shrink", options, { maxTrials: "number", withinMs: "number", told: "function" })
  const { maxTrials = 400, told = () => Effect.void, withinMs = Infinity } = options
  const clock = yield* Clock.Clock
  const endsAtMs = monotonicMs(clock) + withinMs
  const { nodes, schedule, seed, small, subject } = failed
  const day = { subject, seed, durationMs, ...small && { small }, ...nodes === undefined ? {} : { nodes } }
  const search = shrinkDay(schedule)
  let verdict = failed
  let trials = 0
  for (let step = search.next(); step.done !== true && trials < maxTrials; trials++) {
    if (monotonicMs(clock) >= endsAtMs) break
    const tried = yield* Effect.catchTag(
      pool.live({ ...day, schedule: step.value }),
      "DayUnfinished",
      () => Effect.undefined,
    )
    const isSame = tried !== undefined && kindOf(tried) === kindOf(failed) &&
      // Two steps of a clock may cancel each other, so fewer faults can leave the claim.
      (tried.beyondClaim === undefined || verdict.beyondClaim !== undefined)
    if (isSame) verdict = tried
    yield* told(trials + 1, verdict.schedule.strikes.length)
    step = search.next(isSame)
  }
  return { verdict, trials }
})
