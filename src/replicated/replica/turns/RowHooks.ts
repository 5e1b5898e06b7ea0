/**
 * Runs `ownersOf` and `callOf`, which the scheduler asks about due rows. They belong to no run, so no time limit would blame them.
 *
 * A limit for each call would wake a thread several times per row. So within a batch, this only notes which one is running. If the batch
 * is stopped there, that call runs once more by itself.
 *
 * @module
 */
import { Option, Result } from "effect"
import { isUnderLimit } from "../../../internal/time/timeLimit.ts"
import type { Timers } from "../../../internal/time/Timers.ts"
import { CodedDefect } from "../../machine/run/CodedDefect.ts"
import { shortMs } from "./times.ts"

/** After a stop, a function is not called for this long. */
const unusedMs = 3_600_000

/** The defect of a function that was stopped, and is switched off. */
export class StoppedHook extends CodedDefect {
  readonly untilMs: number

  constructor(untilMs: number) {
    super(
      "Overrun",
      `it was stopped after ${shortMs} ms, and is not used for an hour; look for an endless loop, or let it do less`,
    )
    this.untilMs = untilMs
    // The stack would show only the scheduler.
    this.stack = String(this)
  }
}

export class RowHooks {
  private readonly stopped = new Map<object, StoppedHook>()
  private running: { readonly hook: object; readonly call: () => unknown } | undefined
  private readonly within: Timers["within"]
  private readonly nowMs: () => number

  constructor(within: Timers["within"], nowMs: () => number) {
    this.within = within
    this.nowMs = nowMs
  }

  /** Calls a function, unless it was stopped within the last hour. */
  run<A>(hook: object, call: () => A): Result.Result<A, unknown> {
    const stop = this.stopped.get(hook)
    if (stop !== undefined && this.nowMs() < stop.untilMs) return Result.fail(stop)
    if (!isUnderLimit()) return Option.getOrElse(this.briefly(call), () => this.lastTry(hook, call))
    this.running = { hook, call }
    const result = Result.try(call)
    // A simulated stop is an error that can be caught. The clock throws it again.
    this.nowMs()
    this.running = undefined
    return result
  }

  /** Call it after a batch was stopped. Returns whether one of these functions was at fault. */
  blameStop(): boolean {
    const { running } = this
    this.running = undefined
    if (running === undefined) return false
    const result = this.lastTry(running.hook, running.call)
    return Result.isFailure(result) && result.failure instanceof StoppedHook
  }

  /** A first stop may be the fault of other code, or of a busy machine. */
  private lastTry<A>(hook: object, call: () => A): Result.Result<A, unknown> {
    return Option.getOrElse(this.briefly(call), () => {
      const stop = new StoppedHook(this.nowMs() + unusedMs)
      this.stopped.set(hook, stop)
      return Result.fail(stop)
    })
  }

  private briefly<A>(call: () => A): Option.Option<Result.Result<A, unknown>> {
    const attempt = () => Result.try(call)
    return this.within === undefined ? Option.some(attempt()) : this.within(shortMs, attempt)
  }
}
