/**
 * Durations and times, as the stores send and keep them.
 *
 * @module
 */
import { Duration, Effect, Formatter, Option, Schema } from "effect"

/** Stands for an infinite duration: 35,000 years. Times that far ahead are still exact integers. */
export const foreverMs = 2 ** 50

/** A duration or a time, in whole milliseconds. */
export const Millis = Schema.Natural.check(Schema.isLessThanOrEqualTo(foreverMs))

/** Rounds up to the nearest value of `Millis`. */
export const wholeMs = (ms: number): number => ms > 0 ? Math.min(Math.ceil(ms), foreverMs) : 0

/** A duration as a value of `Millis`. */
export const toMs = (duration: Duration.Input): number => wholeMs(Duration.toMillis(duration))

/** Nobody could renew a shorter lease in time. */
const shortestLeaseMs = 100

/** Reads an option. One that is no duration is a defect. So are NaN and a negative one, which would count as 0. */
export const msOf = (option: string, given: Duration.Input): Effect.Effect<number> => {
  const duration = Option.getOrUndefined(Duration.fromInput(given))
  return duration === undefined || Number.isNaN(given) || Duration.isNegative(duration)
    ? Effect.die(new RangeError(`"${option}" is ${Formatter.format(given)}: set a duration, such as "2 minutes"`))
    : Effect.succeed(toMs(duration))
}

/** Reads the option for a lease. One that is too short is a defect. */
export const leaseMsOf = (option: string, lease: Duration.Input): Effect.Effect<number> =>
  Effect.flatMap(msOf(option, lease), (ms) =>
    ms >= shortestLeaseMs ? Effect.succeed(ms) : Effect.die(
      new RangeError(`"${option}" is ${ms} ms, too short to renew in time: set ${shortestLeaseMs} ms or more`),
    ))
