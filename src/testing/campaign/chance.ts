/**
 * Seeded random choices for simulated runs.
 *
 * @module
 */
import { Clock, Effect, Random } from "effect"
import { Link } from "../../network/mod.ts"

/** One of the arguments. Repeat an argument to make it more likely. */
export const oneOf = <A>(...all: readonly [A, ...ReadonlyArray<A>]): Effect.Effect<A> => Random.choice(all)

/** One element of an array, which must not be empty. */
export const pick = <A>(all: ReadonlyArray<A>): Effect.Effect<A> => Effect.orDie(Random.choice(all))

/** A whole number from `least` to `most`. */
export const between = (least: number, most: number): Effect.Effect<number> => Random.nextIntBetween(least, most)

/** A good link: 1 to 10 ms of delay, without losses. */
export const calm: Link.Link = { ...Link.perfect, delay: Link.uniform(1, 10) }

// ---------------------------------------------------------------------------------------------------------------------
// Quiet periods, in which clients send nothing. Load hides bugs, because each new request repairs what an earlier one
// has left undone.

/** The load of a day: clients work for `busyMs`, rest for `quietMs`, and so on. */
export interface Rhythm {
  readonly busyMs: number
  readonly quietMs: number
}

/** Draws the rhythm of a day. Half of all days have no quiet periods. */
export const drawRhythm: Effect.Effect<Rhythm> = Effect.all({
  busyMs: oneOf(1000, 3000, 10_000),
  quietMs: oneOf(0, 0, 0, 2000, 5000, 30_000),
})

/** Waits until the current quiet period is over. Returns at once if there is none. */
export const awaitBusy = ({ busyMs, quietMs }: Rhythm): Effect.Effect<void> =>
  Effect.flatMap(Clock.currentTimeMillis, (nowMs) => {
    const intoMs = nowMs % (busyMs + quietMs)
    return intoMs < busyMs ? Effect.void : Effect.sleep(busyMs + quietMs - intoMs)
  })
