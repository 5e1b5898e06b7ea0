/**
 * Seeded random choices for simulated runs.
 *
 * @module
 */
import { Effect, Random } from "effect"
import { Link } from "../../network/mod.ts"

/** One of the arguments. Repeat an argument to make it more likely. */
export const oneOf = <A>(...all: readonly [A, ...ReadonlyArray<A>]): Effect.Effect<A> => Random.choice(all)

/** One element of an array, which must not be empty. */
export const pick = <A>(all: ReadonlyArray<A>): Effect.Effect<A> => Effect.orDie(Random.choice(all))

/** A whole number from `least` to `most`. */
export const between = (least: number, most: number): Effect.Effect<number> => Random.nextIntBetween(least, most)

/** A good link: 1 to 10 ms of delay, without losses. */
export const calm: Link.Link = { ...Link.perfect, delay: Link.uniform(1, 10) }
