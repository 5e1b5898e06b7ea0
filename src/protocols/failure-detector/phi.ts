/**
 * The criterion of phi accrual (Hayashibara, Défago, Yared and Katayama, "The φ accrual failure detector", SRDS 2004).
 *
 * @module
 */
import { Schema } from "effect"
import { checkOptions, type Forms } from "../../internal/options.ts"
import * as Log from "../../model/Log.ts"
import type { Criterion } from "./Detector.ts"

/** From this many deviations on, the continued fraction for the normal tail converges quickly, and the series loses precision. */
const far = 3

const density = (deviations: number): number => Math.exp(-deviations * deviations / 2) / Math.sqrt(2 * Math.PI)

/** One half minus the integral of the density, as a series (Abramowitz and Stegun 1964, 26.2.11). */
const near = (deviations: number): number => {
  let sum = 0
  let term = deviations
  for (let odd = 3; Math.abs(term) > Number.EPSILON; odd += 2) {
    sum += term
    term *= deviations * deviations / odd
  }
  return 1 / 2 - density(deviations) * sum
}

/** Laplace's continued fraction (Abramowitz and Stegun 1964, 26.2.14). */
const beyond = (deviations: number): number => {
  let fraction = deviations
  for (let depth = 100; depth > 0; depth--) fraction = deviations + depth / fraction
  return density(deviations) / fraction
}

/** The probability that a normal variable is at least this many standard deviations above its mean. For 0 and above. */
const tail = (deviations: number): number => deviations < far ? near(deviations) : beyond(deviations)

const Arrivals = Schema.Struct({
  intervals: Log.schema(Schema.Finite),
  sum: Schema.Finite,
  squares: Schema.Finite,
})
/** The latest intervals between heartbeats, in ticks. */
export type Arrivals = typeof Arrivals.Type

/** Makes a window of these intervals. */
export const arrivalsOf = (intervals: ReadonlyArray<number>): Arrivals =>
  intervals.reduce(add, { intervals: Log.empty(), sum: 0, squares: 0 })

const add = ({ intervals, squares, sum }: Arrivals, interval: number): Arrivals => ({
  intervals: Log.append(intervals, interval),
  sum: sum + interval,
  squares: squares + interval * interval,
})

const dropOldest = (window: Arrivals): Arrivals => {
  const first = Log.firstIndex(window.intervals)
  const oldest = Log.get(window.intervals, first) ?? 0
  return {
    intervals: Log.dropBefore(window.intervals, first + 1),
    sum: window.sum - oldest,
    squares: window.squares - oldest * oldest,
  }
}

/**
 * The φ of a member that is late by this many standard deviations: the negative decimal logarithm of the probability
 * that a heartbeat comes this late or later. Suspecting at φ = 3 is wrong once in a thousand heartbeats, if they follow
 * the normal distribution.
 */
export const phi = (deviations: number): number => -Math.log10(tail(deviations))

/** The highest φ that can be computed, since 10^-300 is close to the smallest positive number. */
export const maxThreshold = 300

/** The φ of this many deviations is above the highest. */
const maxDeviations = 37.2

/**
 * How many standard deviations late a heartbeat is at a given φ. A heartbeat that is exactly on time has a φ of log 2,
 * so φ must be higher.
 */
export const deviationsAt = (threshold: number): number => {
  let [low, high] = [0, maxDeviations]
  while (high - low > 1e-9) {
    const middle = (low + high) / 2
    if (phi(middle) < threshold) low = middle
    else high = middle
  }
  return high
}

/** The options of the criterion. */
export interface PhiOptions {
  /** The φ at which a member is suspected. */
  readonly threshold: number
  /** How many intervals are remembered: at least 2. */
  readonly window: number
  /**
   * The minimum for the standard deviation. Without it, a member that is always on time would be suspected as soon as
   * it is one tick late.
   */
  readonly minDeviationTicks: number
  /**
   * How often heartbeats are sent. The first intervals are assumed to be this long, give or take a quarter, until real
   * ones are known.
   */
  readonly everyTicks: number
}

const forms: Forms<PhiOptions> = {
  threshold: "number",
  window: "number",
  minDeviationTicks: "number",
  everyTicks: "number",
}

/**
 * Suspects a member whose heartbeat is later than expected. It assumes that intervals are normally distributed, with
 * the mean and deviation of the latest ones. These do not change while a member is silent, so it is known in advance
 * when φ reaches the threshold.
 */
export const phiAccrual = (options: PhiOptions): Criterion<Arrivals> => {
  checkOptions("Detectors.Phi.phiAccrual", options, forms)
  const { everyTicks, minDeviationTicks, threshold, window } = options
  const deviations = deviationsAt(threshold)
  return {
    memory: Arrivals,
    initial: arrivalsOf([everyTicks * 3 / 4, everyTicks * 5 / 4]),
    limitTicks: ({ intervals, squares, sum }) => {
      const count = Log.length(intervals)
      const mean = sum / count
      const variance = Math.max(0, squares / count - mean * mean)
      return mean + deviations * Math.max(Math.sqrt(variance), minDeviationTicks)
    },
    heard: (memory, silentTicks) => {
      const grown = add(memory, silentTicks)
      return Log.length(grown.intervals) > window ? dropOldest(grown) : grown
    },
  }
}
