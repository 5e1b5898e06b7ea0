/** Tests over many seeds, in blocks. Each run can be repeated by its seed. */
import { Cause, Config, Effect, Option, References, type Scope } from "effect"
import { Simulation } from "../../src/testing/simulation/mod.ts"

/** The seed to replay, if one is asked for. */
const replayed = Effect.runSync(Config.option(Config.Int("SEED")))

/** `count` blocks of `size` seeds each, from 0 on. If the environment sets `SEED`, only that seed. */
export const blocks = (count: number, size: number): ReadonlyArray<ReadonlyArray<number>> =>
  Option.isSome(replayed)
    ? [[replayed.value]]
    : Array.from({ length: count }, (_, block) => Array.from({ length: size }, (_, index) => block * size + index))

/** `0 to 99`, or the only seed. */
export const range = (seeds: ReadonlyArray<number>): string =>
  seeds.length === 1 ? `${seeds[0]}` : `${seeds[0]} to ${seeds.at(-1)}`

/** Names a run, and the command that repeats it. */
export const replay = (file: string, seed: number): string =>
  `seed ${seed}; again: SEED=${seed} deno task ${file.endsWith(".system.test.ts") ? "test:system" : "test"} ${file}`

/** Hides what nodes log when their roles crash. */
const quietly = Effect.provideService(References.MinimumLogLevel, "None")

/** Runs a program in the world of a seed, and returns its value. */
export const live = <A, E>(program: Effect.Effect<A, E, Scope.Scope>, seed: number): Effect.Effect<A> =>
  Simulation.run(quietly(program), { seed }).pipe(
    Effect.map(({ value }) => Option.getOrThrow(value)),
    Effect.catchCause((cause) => Effect.die(new Error(`seed ${seed}: ${Cause.pretty(cause)}`))),
  )
