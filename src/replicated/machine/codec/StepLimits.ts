/**
 * Time limits for steps. A *step* is one piece of a program's code on one stored value, such as a migration on a row. Once it has
 * overrun, it throws for that value.
 *
 * @module
 */
import { Option } from "effect"
import { Recent } from "../../../internal/Recent.ts"
import type { Watchdog } from "../run/slice.ts"

/** A long value gets more time. */
export const bytesPerMs = 1000

/** The tries of a step, after so many overruns of its kind. A single short try could fall into a garbage collection. */
export const triesAfter = (overruns: number): ReadonlyArray<number> =>
  overruns === 0 ? [1000] : overruns < 4 ? [250] : [10, 25]

const fading = 0.99

/** How many overruns are remembered. */
const maxRemembered = 65_536

/** On a busy machine, a function gets up to this many times its limit. */
const maxStretch = 9

/** Like `within`, but it tries again with more time if the process has had the processor for less than a third of the limit. */
export const withinProcessorTime = <A>(watchdog: Watchdog, limitMs: number, run: () => A): Option.Option<A> => {
  for (let stretch = 1;; stretch *= 3) {
    let beginMs = Infinity
    const result = watchdog.within(stretch * limitMs, () => {
      beginMs = watchdog.processorMs()
      return run()
    })
    if (Option.isSome(result) || stretch === maxStretch || watchdog.processorMs() - beginMs >= limitMs / 3) {
      return result
    }
  }
}

/** The error of a step that has overrun. */
export class EndlessStep extends Error {}

export interface Step<A> {
  /** The code that it runs, in words. */
  readonly code: string
  readonly run: () => A
}

/** What the limits need to know of the value of a step. */
export interface Values<S> {
  /** Tells its code and its value from all others. */
  readonly nameOf: (step: S) => string
  readonly bytesOf: (step: S) => number
}

const errorOf = ({ code }: Step<unknown>): Error =>
  new EndlessStep(`takes too long in ${code}, and was stopped (look for an endless loop)`)

/** The limits of one kind of step in one process. */
export class StepLimits<S> {
  private overruns = 0
  /** About the longest that a step has taken lately. */
  private usualMs = 0
  private readonly endless = new Recent<true>(maxRemembered)
  private readonly values: Values<S>
  private readonly maxMs: number

  constructor(values: Values<S>, maxMs = Infinity) {
    this.values = values
    this.maxMs = maxMs
  }

  get hasOverruns(): boolean {
    return this.overruns > 0
  }

  /** Throws if a step has overrun before. */
  check(step: S & Step<unknown>): void {
    if (this.hasOverruns && this.endless.get(this.values.nameOf(step))) throw errorOf(step)
  }

  /** Runs a step under a limit of its own. */
  run<A>(step: S & Step<A>, watchdog: Watchdog): A {
    const extraMs = 2 * this.usualMs + this.values.bytesOf(step) / bytesPerMs
    for (const limitMs of triesAfter(this.overruns)) {
      const beginMs = watchdog.clock()
      const result = withinProcessorTime(watchdog, Math.min(limitMs + extraMs, this.maxMs), step.run)
      if (Option.isNone(result)) continue
      this.usualMs = Math.max(watchdog.clock() - beginMs, fading * this.usualMs)
      return result.value
    }
    this.endless.set(this.values.nameOf(step), true)
    this.overruns++
    throw errorOf(step)
  }
}
