/**
 * Simulated days as a search of `check`.
 *
 * @module
 */
import { Duration, Effect, Number, Random, Struct } from "effect"
import { counted } from "../../internal/counted.ts"
import { type Choice, dayOf, Guide, simulate } from "../../testing/campaign/Guide.ts"
import { Coverage, Verdict } from "../../testing/campaign/mod.ts"
import { withReason } from "../../testing/campaign/unjudged.ts"
import { Dice } from "../../testing/faults/Dice.ts"
import { announce, type Chosen, poolFor, report } from "../simulate.ts"
import { Found, type Line, type Search } from "./Search.ts"

function* linesOf(all: ReadonlyArray<Coverage.Coverage>): Generator<Line> {
  for (const coverage of all) {
    const [{ days, searched, subject }, { length }] = [coverage, Coverage.missed(coverage)]
    // The late states are those of the last tenth of the days.
    const growth = `${searched?.lateStates === 0 && days >= 10 ? "no longer" : "still"} reaching new states`
    const missed = length === 0 ? "" : `; ${counted(length, "situation")} not reached, which simulate lists`
    yield days === 0
      ? ["unfinished", `${subject}: no simulated day has ended`]
      : ["searched", `${subject}: ${counted(days, "simulated day")}, ${growth}${missed}`]
  }
  for (const what of all.flatMap(Coverage.unjudged)) {
    const subjects = all.filter((one) => Coverage.unjudged(one).includes(what)).map(({ subject }) => subject)
    yield ["notJudged", `${withReason(what)}${subjects.length < all.length ? ` (${subjects.join(", ")})` : ""}`]
  }
}

export const days = Effect.fnUntraced(function* (options: Chosen, from: number) {
  const { durationMs, subjects } = options
  const pool = yield* poolFor(subjects)
  const dice = new Dice(yield* Random.withSeed(Random.Random, from))
  const guide = new Guide(subjects.map((subject) => dayOf(subject, from, durationMs)), dice)
  let coverage = subjects.map(Coverage.none)
  const live = Effect.fnUntraced(function* (task: Choice) {
    const [took, observed] = yield* Effect.timed(simulate(task, subjects, pool))
    const verdict = Struct.omit(observed, ["states"])
    const searched = guide.note(task, observed, Duration.toMillis(took))
    coverage = coverage.map((one) => one.subject === task.subject ? { ...Coverage.add(one, verdict), searched } : one)
    const found = () => new Found({ report: (withinMs) => report(verdict, options, pool, withinMs) })
    if (!Verdict.isPassed(verdict)) yield* announce(verdict, options)
    if (Verdict.isOnlyCostly(verdict)) search.minor ??= found()
    else if (!Verdict.isPassed(verdict)) return yield* found()
    return Number.sumAll(coverage.map(({ searched }) => searched === undefined ? 0 : searched.states))
  })
  const search: Search = {
    next() {
      const task = guide.next()
      return task && live(task)
    },
    progress: () => counted(Number.sumAll(coverage.map(({ days }) => days)), "day"),
    verdict: () => linesOf(coverage),
  }
  return search
})
