/**
 * Deals with the runs that cannot be stopped in time. A stop has to wait for a call of native code, such as `pbkdf2Sync`. A brief
 * try then takes as long as a whole run. Its node loses the lead, and the next leader would try the same.
 *
 * Therefore all nodes hear of a late stop. They give that procedure no more brief tries. If the run has exceeded its time limit,
 * they do not run it for that actor at all where it would get only a short time.
 *
 * @module
 */
import { Recent } from "../../../internal/Recent.ts"
import type { Notice } from "../../machine/log/Chain.ts"
import type { Overrun, Runnable } from "../../machine/run/Runnable.ts"
import type { Core } from "../core.ts"
import { maxOverruns } from "../limits.ts"
import { sendNotice } from "./notices.ts"
import { culpritOf, reportOf } from "./names.ts"
import { lateMs, shortMs } from "./times.ts"
import { nativeOverrun, tooBusy } from "./defects.ts"

/** The next leader may be within the same run, so a notice is tried for that long, and this much longer. */
const marginMs = 3000

/** A run that was stopped. */
export interface Stop {
  readonly runnable: Runnable
  /** Its name for a quarantine, if other nodes know it by the same one. */
  readonly name?: string
  readonly limitMs: number
  readonly elapsedMs: number
}

export class LateStops {
  /** The runs with one late stop for which the processor's time does not account. */
  private readonly doubtful = new Recent<true>(maxOverruns)
  private readonly with: Pick<Core, "after" | "machine" | "origin" | "submit" | "timers" | "turns">

  constructor(dependencies: LateStops["with"]) {
    this.with = dependencies
  }

  /** Call it right after a stop. Returns a defect if the run was stopped late, and has used up its time. */
  judge(stop: Stop): Overrun | undefined {
    const { elapsedMs, limitMs, name, runnable } = stop
    if (elapsedMs < limitMs + lateMs || runnable.limitMs === Infinity) return undefined
    const ms = this.ownMsOf(stop)
    if (ms < limitMs + lateMs) return undefined
    // A short try after an overrun must not cost that much again either.
    const culprit = ms >= runnable.limitMs || this.with.turns.overruns.allowedMs(runnable) <= shortMs
      ? culpritOf(runnable)
      : undefined
    const run = reportOf(runnable, ms, culprit)
    const notice: Notice = { _tag: "Late", origin: this.with.origin, run, ...name !== undefined && { name } }
    this.learn(notice)
    // A log of commands takes no notices.
    if (this.with.machine.isStored) sendNotice(this.with, notice, ms + marginMs)
    if (culprit === undefined) return undefined
    return runnable.isBounded === true ? tooBusy(run.ms) : nativeOverrun(run.ms)
  }

  /** Takes a notice from the log. */
  hear(notice: Notice): void {
    const { name, origin, run } = notice
    if (origin === this.with.origin) return
    this.learn(notice)
    if (name !== undefined && run.culprit !== undefined) {
      this.with.turns.overruns.quarantine(name, nativeOverrun(run.ms))
    }
  }

  private learn({ run }: Notice): void {
    const { costs, overruns } = this.with.turns
    // Several nodes may report the same run.
    if (run.culprit !== undefined && !overruns.probations.noteUnstoppable(run.procedure, run.culprit)) return
    this.with.turns.hear(run)
    costs.noteStop(run.procedure, "late")
  }

  /** The whole process may have been paused. So time without the processor counts only if it happens to the same run again. */
  private ownMsOf({ elapsedMs, limitMs, name, runnable }: Stop): number {
    const { timers, turns: { costs } } = this.with
    const usedMs = timers.processorMs?.() ?? elapsedMs
    const key = name ?? runnable.actor
    // All reads of one actor have the same key, so none of them may have ended in between.
    const isAgain = this.doubtful.get(key) === true && (name !== undefined || costs.wasStoppedAfter(runnable) > 0)
    if (isAgain || 2 * (usedMs - limitMs) >= elapsedMs - limitMs) return elapsedMs
    this.doubtful.set(key, true)
    return Math.min(usedMs, elapsedMs)
  }
}
