/**
 * Everything that a seed decides for a subject: settings, load and faults.
 *
 * @module
 */
import { Effect, Random } from "effect"
import { checkOptions, type Forms } from "../../internal/options.ts"
import { skewOf } from "../../protocols/Claims.ts"
import { Dice } from "../faults/Dice.ts"
import { Aim } from "../faults/mod.ts"
import * as Rounds from "../faults/Rounds.ts"
import type { Schedule } from "../faults/Schedule.ts"
import { withSkew } from "../faults/skew.ts"
import { IsSmallDay } from "./chance.ts"
import { absentCuesOf } from "./cues.ts"
import type { Setup, Subject } from "./Subject.ts"

/** The plan of a day, which can be simulated again and again. */
export interface Plan {
  readonly subject: Subject
  readonly seed: number
  /** Whether this is the small day of this seed. Default: false. */
  readonly small?: boolean
  readonly setup: Setup
  readonly schedule: Schedule
  /** How long faults strike, in virtual milliseconds. */
  readonly durationMs: number
}

/** How long faults strike unless a day says otherwise, in virtual milliseconds. */
export const usualDurationMs = 60_000

/** How long they strike on a small day, at most, and after the point from which one is varied. */
const [smallDurationMs, variedMs] = [6000, 3000]

/** Options for planning a day. */
export interface Options {
  /** How long faults strike, in virtual milliseconds. Default: 60,000. */
  readonly durationMs?: number
  /** The faults, instead of those that the seed draws. */
  readonly schedule?: Schedule
  /** Whether to plan the small day of the seed: a few seconds of many conflicts, and faults in rounds. Default: false. */
  readonly small?: boolean
  /** Replaces the faults of a small day from this time on. Each number gives other ones. */
  readonly variation?: { readonly number: number; readonly fromMs: number }
}

const forms: Forms<Options> = { durationMs: "number", schedule: "object", small: "boolean", variation: "object" }

/** Plans a day. The setup does not depend on the schedule, so a day can be repeated with a smaller one. */
export const plan: (subject: Subject, seed: number, options?: Options) => Effect.Effect<Plan> = Effect.fnUntraced(
  function* (subject, seed, chosen = {}) {
    checkOptions("Plan.plan", chosen, forms, "misspellings")
    const { durationMs: longMs = usualDurationMs, schedule: given, small = false, variation } = chosen
    const name = `${small ? "small " : ""}${subject.name} ${seed}`
    const setup = yield* Random.withSeed(Effect.provideService(subject.draw, IsSmallDay, small), `mix of ${name}`)
    const { bears, liarCount: liars, skewMs = skewOf(subject.claims ?? subject.protocol) } = subject
    const durationMs = small ? Math.min(longMs, smallDurationMs) : longMs
    const absentCues = absentCuesOf(subject.claims ?? subject.protocol, setup.nodes.length)
    const options = {
      nodes: setup.nodes,
      durationMs,
      bears,
      absentCues,
      ...setup.limits,
      ...liars !== undefined && { liars },
    }
    const draw = (random: Random.Random) => {
      const faults = subject.scenarios?.(setup.nodes, liars).schedule(seed) ??
        (small ? Rounds : Aim).schedule(random, options)
      return withSkew(new Dice(random), faults, setup.nodes, skewMs)
    }
    const schedule = given ?? draw(yield* Random.withSeed(Random.Random, `schedule of ${name}`))
    const day = { subject, seed, ...small && { small }, setup, durationMs, schedule }
    if (variation === undefined) return day
    const { fromMs, number } = variation
    const random = yield* Random.withSeed(Random.Random, `variation ${number} of ${name}`)
    const longer = { ...options, durationMs: Math.min(longMs, fromMs + variedMs) }
    const varied = Rounds.vary(random, schedule, fromMs, longer)
    return { ...day, schedule: withSkew(new Dice(random), varied, setup.nodes, skewMs, fromMs) }
  },
)
