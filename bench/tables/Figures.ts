/**
 * What is measured of a table at one size, and how ranges are timed.
 *
 * @module
 */
import { Duration, Effect, Random, Schema } from "effect"

export const Figures = Schema.Struct({
  fillSeconds: Schema.Finite,
  /** The processor time of the fill, in the busiest process. */
  cpuSeconds: Schema.Finite,
  /** The waits of another actor. The store alone has none. */
  waitsMs: Schema.NullOr(Schema.Struct({ longest: Schema.Finite, p99: Schema.Finite })),
  rangesById: Schema.Finite,
  rangesByCustomer: Schema.Finite,
  restartSeconds: Schema.Finite,
})
export type Figures = typeof Figures.Type

/** How many rows a table gets, and how many ranges of each kind are read from it. */
export interface Size {
  readonly rows: number
  readonly ranges: number
}

export const secondsOf = <E, R>(work: Effect.Effect<unknown, E, R>): Effect.Effect<number, E, R> =>
  Effect.map(Effect.timed(work), ([time]) => Duration.toSeconds(time))

/** Ranges per second, one at a time and each from a random row. As many go before them, to warm up. */
export const rangesPerSecond = <E, R>(
  { ranges, rows }: Size,
  read: (id: number) => Effect.Effect<unknown, E, R>,
): Effect.Effect<number, E, R> => {
  const all = Effect.replicateEffect(Effect.flatMap(Random.nextIntBetween(0, rows), read), ranges, { discard: true })
  return Effect.map(Effect.andThen(all, secondsOf(all)), (seconds) => ranges / seconds)
}
