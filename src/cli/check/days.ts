/**
 * Simulated days as a search of `check`.
 *
 * @module
 */
import { Duration, Effect, Number, Random, Struct } from "effect"
import { counted } from "../../internal/counted.ts"
import { type Choice, dayOf, Guide, simulate } from "../../testing/campaign/Guide.ts"
import { Coverage, type Subject, Verdict } from "../../testing/campaign/mod.ts"
import { afterDrawnResult } from "../../testing/campaign/services/jobs.ts"
import { Dice } from "../../testing/faults/Dice.ts"
import { Extensions } from "../Extensions.ts"
import { announce, type Chosen, poolFor, report } from "../simulate.ts"
import { linesOf } from "./daysVerdict.ts"
import { prioritiesOf } from "./priorities.ts"
import { Found, type Search } from "./Search.ts"

/** How many days each of the first subjects gets before the later ones begin, and the share of the time for those. */
const headStartDays = 4
const laterShare = 1 / 5

/** Some subjects, and the real time that their days have taken. */
interface Tier {
  readonly guide: Guide
  readonly subjects: ReadonlyArray<Subject>
  tookMs: number
}

/** `followedJobs` are those whose own code is known to make calls or to give certain results, which no day follows. */
export const days = Effect.fnUntraced(function* (options: Chosen, from: number, followedJobs: () => Iterable<string>) {
  const priorities = yield* prioritiesOf(options.subjects)
  const program = yield* Extensions
  const subjects = [...priorities.first, ...priorities.later]
  const pool = yield* poolFor(subjects)
  const dice = new Dice(yield* Random.withSeed(Random.Random, from))
  const tierOf = (subjects: ReadonlyArray<Subject>): Tier => ({
    guide: new Guide(subjects.map((subject) => dayOf(subject, from, options.durationMs)), dice),
    subjects,
    tookMs: 0,
  })
  const first = tierOf(priorities.first)
  const later = tierOf(priorities.later)
  let coverage = subjects.map(Coverage.none)
  const live = Effect.fnUntraced(function* (task: Choice, tier: Tier) {
    const [took, observed] = yield* Effect.timed(simulate(task, subjects, pool))
    const verdict = Struct.omit(observed, ["states"])
    tier.tookMs += Duration.toMillis(took)
    const searched = tier.guide.note(task, observed, Duration.toMillis(took))
    coverage = coverage.map((one) => one.subject === task.subject ? { ...Coverage.add(one, verdict), searched } : one)
    const found = () => new Found({ report: (withinMs) => report(verdict, options, pool, withinMs) })
    const mayBeUnreal = [...followedJobs()].some((job) => verdict.judged?.[afterDrawnResult(job)] !== undefined)
    if (!Verdict.isPassed(verdict) && !mayBeUnreal) {
      yield* announce(verdict, options)
      if (!Verdict.isOnlyCostly(verdict)) return yield* found()
      search.minor ??= found()
    }
    return Number.sumAll(coverage.map(({ searched }) => searched === undefined ? 0 : searched.states))
  })
  const isLatersTurn = () =>
    later.subjects.length > 0 && later.tookMs < laterShare * (first.tookMs + later.tookMs) &&
    coverage.slice(0, first.subjects.length).every(({ days }) => days >= headStartDays)
  const search: Search = {
    next() {
      const tier = isLatersTurn() ? later : first
      const task = tier.guide.next()
      return task && live(task, tier)
    },
    progress: () => counted(Number.sumAll(coverage.map(({ days }) => days)), "day"),
    verdict: () => linesOf(coverage, priorities, program),
  }
  return search
})
