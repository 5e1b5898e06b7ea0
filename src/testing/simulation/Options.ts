/**
 * The options of a simulation.
 *
 * @module
 */
import { Duration, Effect } from "effect"
import { InvalidOptions } from "./SimulationError.ts"

/** How to simulate a program. */
export interface Options {
  /** Decides everything random: how fibers interleave, and what Effect's `Random` draws. */
  readonly seed: number | string
  /** The virtual time after which the program is interrupted. Default: none; the program runs until it ends. */
  readonly duration?: Duration.Input
  /** Whether to keep the trace. Default: false, because a long trace needs much memory. */
  readonly record?: boolean
  /** How many operations a fiber runs, on average, before it is preempted. Default: 8. */
  readonly preemptEvery?: number
  /** After this many steps without any time passing, the program counts as stuck in a loop. Default: 10,000,000. */
  readonly maxStepsAtOneTime?: number
}

/** The options, with defaults filled in. */
export interface Settings {
  readonly seed: string
  readonly durationMs: number
  readonly record: boolean
  readonly preemptEvery: number
  readonly maxStepsAtOneTime: number
}

/** Fills in the defaults. Fails if a number is out of range. */
export const settle = (options: Options): Effect.Effect<Settings, InvalidOptions> => {
  const settings: Settings = {
    seed: String(options.seed),
    durationMs: Duration.toMillis(options.duration ?? Infinity),
    record: options.record ?? false,
    preemptEvery: options.preemptEvery ?? 8,
    maxStepsAtOneTime: options.maxStepsAtOneTime ?? 10_000_000,
  }
  const refuse = (problem: string) => Effect.fail(new InvalidOptions({ problem }))
  if (!(settings.preemptEvery >= 1)) return refuse("`preemptEvery` must be 1 or more")
  if (!(settings.maxStepsAtOneTime >= 1)) return refuse("`maxStepsAtOneTime` must be 1 or more")
  return Effect.succeed(settings)
}
