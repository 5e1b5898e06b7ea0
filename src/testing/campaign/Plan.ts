/**
 * Everything that a seed decides for a subject: settings, load and faults.
 *
 * @module
 */
import { Effect, Random } from "effect"
import { Aim } from "../faults/mod.ts"
import type { Schedule } from "../faults/Schedule.ts"
import type { Setup, Subject } from "./Subject.ts"

/** The plan of a day, which can be simulated again and again. */
export interface Plan {
  readonly subject: Subject
  readonly seed: number
  readonly setup: Setup
  readonly schedule: Schedule
  /** How long faults strike, in virtual milliseconds. */
  readonly durationMs: number
}

/** How long faults strike unless a day says otherwise, in virtual milliseconds. */
export const usualDurationMs = 60_000

/** Options for planning a day. */
export interface Options {
  /** How long faults strike, in virtual milliseconds. Default: 60,000. */
  readonly durationMs?: number
  /** The faults, instead of those that the seed draws. */
  readonly schedule?: Schedule
}

/** Plans a day. The setup does not depend on the schedule, so a day can be repeated with a smaller one. */
export const plan: (subject: Subject, seed: number, options?: Options) => Effect.Effect<Plan> = Effect.fnUntraced(
  function* (subject, seed, { durationMs = usualDurationMs, schedule } = {}) {
    const setup = yield* Random.withSeed(subject.draw, `mix of ${subject.name} ${seed}`)
    const random = yield* Random.withSeed(Effect.service(Random.Random), `schedule of ${subject.name} ${seed}`)
    const { bears, liarCount: liars } = subject
    const options = { nodes: setup.nodes, durationMs, bears, ...setup.limits, ...liars !== undefined && { liars } }
    const drawn = subject.scenarios?.(setup.nodes, liars).schedule(seed) ?? Aim.schedule(random, options)
    return { subject, seed, setup, durationMs, schedule: schedule ?? drawn }
  },
)
