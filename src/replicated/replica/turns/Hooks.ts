/**
 * Runs the functions of a service that take no turn: its gauges, `whenFull` and `isProvisional`.
 *
 * @module
 */
import { Option } from "effect"
import type { Timers } from "../../../internal/time/Timers.ts"
import { CodedDefect } from "../../machine/run/CodedDefect.ts"
import { defaultTimeLimitMs } from "../../machine/service/annotations.ts"
import { shortMs } from "./times.ts"

/** After a stop, a function gets only a short time for this long. */
const probationMs = 3_600_000

export class Hooks {
  private readonly probationEndsMs = new Map<object, number>()
  private readonly within: Timers["within"]
  private readonly nowMs: () => number

  constructor(within: Timers["within"], nowMs: () => number) {
    this.within = within
    this.nowMs = nowMs
  }

  /** Throws if the function was stopped. `owner` is its gauge, its procedure, or the function itself. */
  run<A>(owner: object, hook: () => A): A {
    if (this.within === undefined) return hook()
    const endMs = this.probationEndsMs.get(owner)
    const isOnProbation = endMs !== undefined && this.nowMs() < endMs
    const limitMs = isOnProbation ? shortMs : defaultTimeLimitMs
    const result = this.within(limitMs, hook)
    if (Option.isSome(result)) return result.value
    if (!isOnProbation) this.probationEndsMs.set(owner, this.nowMs() + probationMs)
    throw new CodedDefect("Overrun", `it was stopped after ${limitMs} ms; look for an endless loop, or let it do less`)
  }
}
