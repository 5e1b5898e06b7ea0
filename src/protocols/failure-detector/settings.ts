/**
 * The available detectors. Their default settings suit delays of up to 50 ms.
 *
 * @module
 */
import { Duration, Effect } from "effect"
import { checkOptions, type Forms } from "../../internal/options.ts"
import { type Detector, InvalidDetector } from "../DetectorRole.ts"
import { makeDetector, timeout as timeoutCriterion } from "./Detector.ts"
import { maxThreshold, phiAccrual as phiCriterion } from "./phi.ts"

export { type Detector, InvalidDetector }

/** The options of all detectors. They must be the same on every member. */
export interface Options {
  /** How often members send heartbeats, or ask for them. Default: 100 milliseconds. */
  readonly every?: Duration.Input
  /**
   * Whether members send heartbeats on their own (`"push"`) or when asked (`"pull"`). Pulling takes twice the messages,
   * and a loss in either direction looks like silence. Default: `"push"`.
   */
  readonly hearing?: "push" | "pull"
}

/** The options of a detector with a timeout. */
export interface HeartbeatOptions extends Options {
  /** How long a member may be silent. Default: 500 milliseconds. */
  readonly timeout?: Duration.Input
  /** How much a member's timeout grows each time that it was suspected although it was up. Default: 0. */
  readonly growth?: Duration.Input
}

const heartbeatForms: Forms<HeartbeatOptions> = {
  timeout: "duration",
  growth: "duration",
  every: "duration",
  hearing: ["push", "pull"],
}

/** The options of a phi-accrual detector. */
export interface PhiAccrualOptions extends Options {
  /**
   * The φ at which a member is suspected, from 0.31 to 300. With 8, one in 10^8 heartbeats causes a false suspicion, if
   * they follow the normal distribution. Default: 8.
   */
  readonly threshold?: number
  /** How many intervals between heartbeats are remembered. Default: 200. */
  readonly window?: number
  /** The minimum for the standard deviation of these intervals. Default: a quarter of `every`. */
  readonly minDeviation?: Duration.Input
}

const phiForms: Forms<PhiAccrualOptions> = {
  threshold: "number",
  window: "number",
  minDeviation: "duration",
  every: "duration",
  hearing: ["push", "pull"],
}

/** The number of ticks between two heartbeats. It determines how exact a detector is. */
const ticksPerBeat = 10

/** Half of all heartbeats have a φ of log 2 or more, so the threshold must be higher. */
const minThreshold = 0.31

const isLength = (ms: number): boolean => ms > 0 && ms < Infinity

/** Makes a detector, or fails with the first problem. */
const unless = (problems: Iterable<string>, make: () => Detector): Effect.Effect<Detector, InvalidDetector> => {
  for (const problem of problems) return Effect.fail(new InvalidDetector({ problem }))
  return Effect.sync(make)
}

/** A detector with a timeout: suspects a member that is silent for longer. */
export const heartbeat = (
  options: HeartbeatOptions = {},
): Effect.Effect<Detector, InvalidDetector> => {
  checkOptions("Detectors.heartbeat", options, heartbeatForms)
  const { every = "100 millis", growth = 0, hearing = "push", timeout = "500 millis" } = options
  const everyMs = Duration.toMillis(every)
  const timeoutMs = Duration.toMillis(timeout)
  const growthMs = Duration.toMillis(growth)
  function* problems() {
    if (!isLength(everyMs)) yield `every is ${everyMs} ms; it must be positive and finite`
    if (!(timeoutMs > everyMs && timeoutMs < Infinity)) {
      yield `timeout is ${timeoutMs} ms and heartbeats come every ${everyMs} ms; make the timeout several times as long, but finite`
    }
    if (!(growthMs >= 0 && growthMs < Infinity)) yield `growth is ${growthMs} ms; it must be 0 or more, and finite`
  }
  return unless(problems(), () => {
    const tick = everyMs / ticksPerBeat
    return makeDetector({ hearing, every, tick, criterion: timeoutCriterion(timeoutMs / tick, growthMs / tick) })
  })
}

/** A phi-accrual detector: suspects a member whose heartbeat is unusually late. */
export const phiAccrual = (
  options: PhiAccrualOptions = {},
): Effect.Effect<Detector, InvalidDetector> => {
  checkOptions("Detectors.phiAccrual", options, phiForms)
  const { every = "100 millis", hearing = "push", minDeviation, threshold = 8, window = 200 } = options
  const everyMs = Duration.toMillis(every)
  const minDeviationMs = minDeviation === undefined ? everyMs / 4 : Duration.toMillis(minDeviation)
  function* problems() {
    if (!isLength(everyMs)) yield `every is ${everyMs} ms; it must be positive and finite`
    if (!(threshold >= minThreshold && threshold <= maxThreshold)) {
      yield `threshold is ${threshold}; set it between ${minThreshold}, just above the φ of a heartbeat on time, and ${maxThreshold}`
    }
    if (!(Number.isSafeInteger(window) && window >= 2)) {
      yield `window is ${window}; it must be a whole number of at least 2`
    }
    if (!isLength(minDeviationMs)) {
      yield `minDeviation is ${minDeviationMs} ms; it must be positive and finite, or the smallest delay would cause a suspicion`
    }
  }
  return unless(problems(), () => {
    const tick = everyMs / ticksPerBeat
    const criterion = phiCriterion({
      threshold,
      window,
      minDeviationTicks: minDeviationMs / tick,
      everyTicks: ticksPerBeat,
    })
    return makeDetector({ hearing, every, tick, criterion })
  })
}
