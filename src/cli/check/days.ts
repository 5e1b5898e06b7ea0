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

function* linesOf(coverage: Coverage.Coverage): Generator<Line> {
  const [{ days, searched, subject }, missed] = [coverage, Coverage.missed(coverage)]
  if (searched === undefined) return yield ["unfinished", `${subject}: no simulated day has ended`]
  const states = `${counted(searched.states, "abstract state")}, ${
    searched.lateStates > 0 ? "still" : "no longer"
  } growing`
  yield ["searched", `${subject}: ${counted(days, "simulated day")} with faults (${states})`]
  for (const what of Coverage.unjudged(coverage)) yield ["notJudged", `${subject}: ${withReason(what)}`]
  const unreached = `${counted(missed.length, "situation")} that no day reached, such as ${missed[0]}`
  if (missed.length > 0) yield ["notJudged", `${subject}: ${unreached}`]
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
    verdict: () => coverage.flatMap((one) => [...linesOf(one)]),
  }
  return search
})
