/**
 * Days of a campaign in a test. They are fewer and shorter than those of `deno task simulate`, which can repeat each of
 * them.
 */
import { Effect } from "effect"
import { Day, Plan, type Subject, Verdict } from "../../src/testing/campaign/mod.ts"

/** How long faults strike on each day of a test, in virtual milliseconds. */
const durationMs = 15_000

/** The verdict on a seed's day. */
const live = (subject: Subject, seed: number): Effect.Effect<Verdict.Verdict> =>
  Plan.plan(subject, seed, { durationMs }).pipe(
    Effect.flatMap((plan) => Effect.orDie(Day.live(plan))),
    Effect.map(({ verdict }) => verdict),
  )

/** The violations of a day, and the command that repeats it. */
const complaints = ({ kind }: Subject, { seed, subject, violations }: Verdict.Verdict): ReadonlyArray<string> => {
  const again = `deno task simulate --${kind} ${subject} --from ${seed} --seeds 1 --duration "${durationMs} millis"`
  return violations.map((violation) => `${Verdict.format(violation)}\n${again}`)
}

/** The violations on the days of these seeds. */
export const complaintsOf = (subject: Subject, seeds: ReadonlyArray<number>): Effect.Effect<ReadonlyArray<string>> =>
  Effect.map(
    Effect.forEach(seeds, (seed) => live(subject, seed)),
    (verdicts) => verdicts.flatMap((verdict) => complaints(subject, verdict)),
  )
