/** Bugs between nodes and their environment, for a campaign to find. */
import { Console, Effect } from "effect"
import type { Schedule } from "../../src/testing/faults/mod.ts"
import { Day, Finding, Plan, shrink, type Subject, type Verdict, WorkerPool } from "../../src/testing/campaign/mod.ts"
import { offer } from "../../src/testing/pictures/mod.ts"
import { Trace } from "../../src/trace/mod.ts"
import { counted } from "../../src/internal/counted.ts"
import type { Bug, Found, Shortest } from "./Bug.ts"
import type { Schedules } from "./schedules.ts"
import { testify, type Witness } from "./witnesses/Witness.ts"

/** A bug in a protocol or service under test. */
export interface Mistake {
  readonly source: string
  /** How many days the campaign may run. */
  readonly seeds: number
  /** The first seed of the hunt, if one is known to show the bug. The gate does not use it. Default: 0. */
  readonly from?: number
  /** What a violation must say to count. */
  readonly violation: RegExp
  readonly right: Subject
  readonly wrong: Subject
  /** The faults, in place of those drawn from the seeds. */
  readonly faults?: Schedules
  /** A script that shows the bug without a search, on the program with it and on the one without it. */
  readonly witness: { readonly right: Witness; readonly wrong: Witness }
}

/** How long faults strike on each day, in virtual milliseconds. */
const durationMs = 20_000

/** How many days shrinking may run. */
const maxTrials = 150

const whatOf = ({ violations }: Verdict.Verdict): ReadonlyArray<string> => violations.map(({ what }) => what)

/** Plants a bug in a protocol or a service. */
export const campaigning = (
  name: string,
  { faults, from = 0, right, seeds, source, violation, witness, wrong }: Mistake,
): Bug => {
  const lives = (subject: Subject, seed: number, schedule: Schedule.Schedule | undefined) =>
    Plan.plan(subject, seed, { durationMs, ...schedule && { schedule } }).pipe(
      Effect.flatMap((plan) => Day.live(plan, { endsAtViolation: violation })),
      Effect.map(({ verdict }) => verdict),
    )
  return {
    name,
    source,
    foundBy: "campaign",
    budget: seeds,
    hunt: Effect.gen(function* (): Effect.fn.Return<Found | undefined, unknown> {
      for (let seed = from; seed < from + seeds; seed++) {
        const verdict = yield* lives(wrong, seed, faults?.wrong)
        const said = whatOf(verdict).join("\n")
        if (!violation.test(said)) continue
        return {
          after: seed - from + 1,
          said,
          control: Effect.orDie(Effect.map(lives(right, seed, faults?.right), whatOf)),
          shortest: Effect.orDie(shortest(name, wrong, verdict, violation)),
        }
      }
    }).pipe(Effect.orDie),
    witness: Effect.fnUntraced(function* (seed) {
      const planted = yield* testify(wrong, witness.wrong, { endsAtViolation: violation }, seed)
      // A script that fails or never ends is a defect.
      const isShown = planted.violations.some(({ kind, what }) => kind !== "defect" && violation.test(what))
      return [
        ...isShown ? [] : [`with the bug, no violation matches ${violation}`, ...whatOf(planted)],
        ...whatOf(yield* testify(right, witness.right, {}, seed)).map((what) => `without the bug: ${what}`),
      ]
    }),
  }
}

/** Keeps the violations of the planted bug, and drops those that only follow from it. */
const focused = (violation: RegExp, { violations, ...verdict }: Verdict.Verdict): Verdict.Verdict => ({
  ...verdict,
  violations: violations.filter(({ what }) => violation.test(what)),
})

/** The smallest schedule that still shows the bug, as far as shrinking got, and the events up to the violation. */
const shortest = Effect.fnUntraced(
  function* (name: string, wrong: Subject, failed: Verdict.Verdict, violation: RegExp) {
    const { size, live } = WorkerPool.alone([wrong])
    const focus = (verdict: Verdict.Verdict) => focused(violation, verdict)
    const pool = { size, live: (task: WorkerPool.Task) => Effect.map(live(task), focus) }
    const { verdict } = yield* shrink(focus(failed), durationMs, pool, { maxTrials })
    const { schedule, seed, violations: [first] } = verdict
    const plan = yield* Plan.plan(wrong, seed, { durationMs, schedule })
    const { trace } = yield* Day.live(plan, { record: true })
    const events = trace.filter(({ atMs }) => first === undefined || atMs <= first.atMs).length
    const show: Shortest["show"] = (args) =>
      Effect.gen(function* () {
        const [, text] = yield* Finding.trace(plan)
        const pages = offer([{ ...yield* Effect.orDie(Trace.decode(text)), title: name }], args)
        const lines = [`${name}: seed ${seed}`, Finding.violations(verdict), Finding.schedule(verdict), ...pages, ""]
        yield* Console.log(lines.join("\n"))
      })
    return { length: `${counted(schedule.strikes.length, "strike")}, ${counted(events, "event")}`, show }
  },
)
