/**
 * Runs a program in a deterministic world. It is the same program, fibers included, that runs in the real world.
 *
 * @module
 */
import { Effect, type Scope } from "effect"
import { checkOptions, type Forms } from "../../internal/options.ts"
import { Knobs, withKnobs } from "./Knobs.ts"
import { type Report, type Result, Run } from "./Run.ts"
import type { InvalidOptions, SimulationError } from "./SimulationError.ts"
import { settle, type SimulationOptions } from "./World.ts"

export type { SimulationOptions as Options } from "./World.ts"
export type { Observations, Report, Result } from "./Run.ts"
export { InvalidOptions, RealWorld, type SimulationError, Stalled } from "./SimulationError.ts"
export type { TraceEntry } from "./World.ts"

/** How many steps run at once before the host gets a turn. */
const stepsAtOnce = 10_000

const forms: Forms<SimulationOptions> = {
  seed: "any",
  duration: "duration",
  record: "boolean",
  preemptEvery: "number",
  maxStepsAtOneTime: "number",
}

/**
 * Runs a program in a world of its own and reports what was observed, however the program ended.
 *
 * In that world `Clock` and `Timers` are virtual: time jumps from event to event. The seed decides what `Random` draws
 * and how fibers interleave. The program inherits nothing from the host. Timers that are due at the same time fire in
 * the order in which they were set; the seed decides the order of everything else.
 *
 * A program always behaves the same with one seed, provided that it creates everything that it uses, such as its
 * queues. If the host interrupts the simulation, the world stops for good and its finalizers do not run.
 */
export const runExit: <A, E>(
  program: Effect.Effect<A, E, Scope.Scope>,
  options: SimulationOptions,
) => Effect.Effect<Report<A, E>, InvalidOptions> = Effect.fnUntraced(function* (program, options) {
  checkOptions("Simulation.run", options, forms, ["seed", "preemptEvery"])
  const run = new Run(program, yield* settle(options))
  const knobs = yield* Knobs
  while (true) {
    const report = withKnobs(knobs, () => run.advance(stepsAtOnce))
    if (report !== undefined) return report
    yield* Effect.yieldNow
  }
})

/**
 * Like `runExit`, but fails if the program fails. It also fails with `Stalled` if the program still waits when nothing
 * is left to happen, or when time no longer passes, and with `RealWorld` if the program used real time, randomness or
 * promises.
 *
 * @example
 * ```ts
 * import { Simulation } from "@synod/synod/testing"
 * import { Effect, Random } from "effect"
 *
 * // The day passes at once, and the same seed draws the same number.
 * const tomorrow = Effect.andThen(Effect.sleep("1 day"), Random.next)
 * const { value } = await Effect.runPromise(Simulation.run(tomorrow, { seed: 1 }))
 * ```
 */
export const run = <A, E>(
  program: Effect.Effect<A, E, Scope.Scope>,
  options: SimulationOptions,
): Effect.Effect<Result<A>, E | SimulationError | InvalidOptions> =>
  Effect.flatMap(
    runExit(program, options),
    ({ exit, ...seen }) => Effect.map(exit, (value) => ({ ...seen, value })),
  )
