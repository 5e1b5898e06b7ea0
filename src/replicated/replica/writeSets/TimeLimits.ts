/**
 * Runs a leader's batches and its upkeep under time limits. Each limit belongs to one run.
 *
 * A node sends no heartbeats while a handler runs. So a long handler would cost it the leadership, and then its successor too.
 * Therefore a batch gets only a brief time. A run that needs more is stopped, and waits for a turn of its own, while the others
 * of its batch run again without it. In that turn, the leader puts a *hold* into the log, which asks all other leaders to wait
 * for its next batch. Then it gives the run its full time limit, and proposes the result whether or not it still leads.
 * Safety does not depend on holds, only on the chain.
 *
 * @module
 */
import { Effect, Option } from "effect"
import { Recent } from "../../../internal/Recent.ts"
import { withPromises } from "../../../internal/time/microtasks.ts"
import { exempt } from "../../../internal/time/stalls.ts"
import type { Task } from "../../machine/deploy/Upkeep.ts"
import type { Evaluation, Run } from "../../machine/Evaluator.ts"
import type { LeaderEvaluator } from "../../machine/LeaderEvaluator.ts"
import type { Overrun, Runnable } from "../../machine/run/Runnable.ts"
import type { LongRun } from "../../machine/WriteSet.ts"
import type { Core } from "../core.ts"
import { contain } from "../reports/Defects.ts"
import { maxOverruns } from "../limits.ts"
import { slowMs } from "../turns/Costs.ts"
import type { LateStops } from "../turns/LateStops.ts"
import { briefMs, heldMs, lateMs } from "../turns/times.ts"
import { nameOfRun, reportOf } from "../turns/names.ts"
import { overrun } from "../turns/defects.ts"
import { sliceMs } from "../turns/Turns.ts"
import type { Plan, Slice, Timed } from "./Slice.ts"

/** The log names a run that has taken this long. It may have moved the lead, and an operator will ask why. */
const warnedMs = 1000

/** The time that a hold grants to work which has no limit of its own. */
const unlimitedHoldMs = 30_000

/** The due rows before a run share its timer. So it gets a little more time, and counts as overrun after nearly all. */
const nearly = 0.9
const slackMs = sliceMs

/** A batch has no result, and its evaluator must not be used again. */
export interface Spoiled {
  /** Why the batch is refused. Otherwise it is worth another try: with a hold, or without the runs that were at fault. */
  readonly refusal: string | undefined
}

const tryAgain: Spoiled = { refusal: undefined }

/** The time that the next batch needs. The leader asks the log for it, and has it once that request is installed. */
export interface Hold {
  readonly limitMs: number
  readonly isGranted: boolean
  /** Whether it is to replace a granted one. Others wait for that, so the node must ask even if it no longer leads. */
  readonly isExtension?: boolean
  /** The run that needs it. */
  readonly runnable?: Runnable | undefined
}

const nameOf = ({ actor, cohort, procedure }: Runnable): string => `${procedure} ${actor} ${cohort}`

const warningOf = ({ actor, procedure }: Runnable, ms: number): string => {
  const run = actor === "" ? procedure : `${procedure} for ${actor}`
  const cure = "split its work into messages, or move it into a job"
  return `a run of ${run} took ${(ms / 1000).toFixed(1)} s, and all other writes waited; ${cure}`
}

export class TimeLimits {
  hold: Hold | undefined
  /** For the next write set. An overrun matters more than a run that has followed it. */
  private longRun: LongRun | undefined
  /** The runs that have needed more than a brief time. Quick runs of their actor may come between, and lower its cost. */
  private readonly knownLong = new Recent<true>(maxOverruns)
  /** The name of the latest run that has got one more try. */
  private excused: string | undefined
  private readonly with: Pick<Core, "fork" | "onDefect" | "timers" | "turns"> & { readonly lateStops: LateStops }

  constructor(dependencies: TimeLimits["with"]) {
    this.with = dependencies
  }

  /** Whether other leaders wait for this node's next batch. */
  get holdsLog(): boolean {
    return this.hold !== undefined && (this.hold.isGranted || this.hold.isExtension === true)
  }

  /** The hold for which the leader must ask before its next batch, in which this slow run has its turn. */
  holdFor(slow: Runnable | undefined): Hold | undefined {
    const { hold, with: { turns } } = this
    if (hold?.isGranted === false) return hold
    if (slow === undefined || this.isShortTry(slow)) return undefined
    if (turns.costs.of(slow) < heldMs && !this.knownLong.get(nameOf(slow))) return undefined
    const limitMs = this.allowedMs(slow) + slackMs
    return limitMs > Math.max(briefMs + slackMs, hold?.limitMs ?? 0)
      ? { limitMs, isGranted: false, runnable: slow }
      : undefined
  }

  /** The long run that other nodes have not heard of yet. */
  takeLongRun(): LongRun | undefined {
    const { longRun } = this
    this.longRun = undefined
    return longRun
  }

  /** Runs a slice of upkeep. Returns false if that needs a hold, and has spoiled the evaluator. */
  runUpkeep(evaluator: LeaderEvaluator, { mayBeLong, run }: Task): boolean {
    const { within } = this.with.timers
    if (mayBeLong !== true || this.holdsLog || within === undefined) exempt(run)
    else if (Option.isNone(within(briefMs / 2, run))) {
      evaluator.discard()
      this.hold = { limitMs: unlimitedHoldMs, isGranted: false }
      return false
    }
    return true
  }

  /** Evaluates the entries of a batch, or the first ones of them. */
  evaluate(evaluator: LeaderEvaluator, slice: Slice): Evaluation | Spoiled {
    const { draft: { batch }, plan } = slice
    const within = evaluator.isTimed(batch) || slice.hasChosenRows ? this.with.timers.within : undefined
    const run = () => {
      const evaluation = contain(this.with.onDefect, () => slice.procedures, () => evaluator.evaluate(batch, slice))
      slice.endLastRun()
      return evaluation
    }
    const limitMs = this.limitOf(plan) - (this.hasWholeHold(evaluator, slice) ? slackMs : 0)
    const evaluation = within === undefined ? exempt(run) : Option.getOrUndefined(withPromises(within, limitMs, run))
    if (evaluation === undefined) {
      const isOfHook = this.with.turns.rowHooks.blameStop()
      evaluator.discard()
      this.with.turns.crashes.end("stopped")
      if (isOfHook) return tryAgain
      return this.stoppedLate(slice, limitMs) ?? this.stopped(slice, limitMs)
    }
    slice.end()
    if (evaluator.spoiled !== undefined) return this.blame(evaluator.spoiled.runs, evaluator.spoiled.defect)
    const last = slice.runs.at(-1)
    if (last !== undefined && last.ms < heldMs && this.isPlanned(last, plan)) {
      this.knownLong.delete(nameOf(last.runnable))
    }
    if (last !== undefined && last.ms >= slowMs) this.restAfter(last, plan)
    // A limit below that of the batch can be enforced only in a turn of its own.
    const hasExceeded = within !== undefined && last?.canWait && !this.isPlanned(last, plan) &&
      last.ms > last.runnable.limitMs
    if (hasExceeded && this.with.turns.isSlow(last.runnable)) return tryAgain
    if (last !== undefined && last.ms >= heldMs) this.noteLong(last)
    return evaluation
  }

  private noteLong({ ms, run, runnable }: Timed): void {
    const skipped = run.reason._tag === "Row" && run.reason.row.isSkipped ? nameOfRun(run) : undefined
    if (skipped !== undefined) this.with.turns.futileRuns.note(skipped)
    this.longRun ??= { ...reportOf(runnable, ms), ...skipped !== undefined && { skipped } }
    if (ms >= warnedMs) this.with.fork(Effect.logWarning(warningOf(runnable, ms)))
  }

  private allowedMs(runnable: Runnable): number {
    const allowedMs = this.with.turns.overruns.allowedMs(runnable)
    return allowedMs === Infinity ? unlimitedHoldMs : Math.ceil(allowedMs)
  }

  private limitOf(plan: Plan): number {
    const mostMs = this.hold?.limitMs ?? briefMs + slackMs
    if (plan._tag === "Quick" || this.hold !== undefined) return mostMs
    if (this.isShortTry(plan.runnable)) return this.with.turns.shortTries.limitMsOf(plan.runnable)
    return Math.min(this.allowedMs(plan.runnable) + slackMs, mostMs)
  }

  /** Whether no other run can come before the one that a hold is for. Then it needs no slack, and others wait less. */
  private hasWholeHold(evaluator: LeaderEvaluator, { draft, hasChosenRows, plan }: Slice): boolean {
    if (this.hold === undefined || plan._tag === "Quick") return false
    if (plan._tag === "SlowRow") return evaluator.transactions.waiters.isEmpty
    return !hasChosenRows && !evaluator.hasOwnWork(draft.batch)
  }

  private isShortTry(runnable: Runnable): boolean {
    return this.hold === undefined && this.with.turns.shortTries.isNeeded(runnable)
  }

  private isPlanned({ runnable }: Timed, plan: Plan): boolean {
    return plan._tag !== "Quick" && plan.runnable === runnable
  }

  /** After a slow run out of turn, the node must answer those who have waited before it risks another. Any due row may be one. */
  private restAfter(slow: Timed, plan: Plan): void {
    if (this.isPlanned(slow, plan) || !slow.canWait) return
    if (slow.run.reason._tag === "Call") this.with.turns.rest("calls")
    this.with.turns.giveWay("due")
  }

  /** `undefined` unless the run that was under way has delayed its stop beyond its time. */
  private stoppedLate({ elapsedMs, runs }: Slice, limitMs: number): Spoiled | undefined {
    const last = runs.at(-1)
    if (last === undefined) return undefined
    const { afterMs, run, runnable } = last
    const stop = { runnable, name: nameOfRun(run), limitMs: limitMs - afterMs, elapsedMs: elapsedMs - afterMs }
    const defect = this.with.lateStops.judge(stop)
    return defect && this.blame([run], defect)
  }

  /** Finds more time for the run that was under way. If it has had its time already, it dies at its next try. */
  private stopped({ elapsedMs, plan, runs, sortedRows }: Slice, limitMs: number): Spoiled {
    if (plan._tag !== "Quick" && this.isShortTry(plan.runnable)) {
      this.with.turns.failedShortTry(plan.runnable, sortedRows)
      return tryAgain
    }
    const last = runs.at(-1)
    if (last === undefined) {
      return limitMs < unlimitedHoldMs ? this.need(unlimitedHoldMs) : this.blame([], overrun(unlimitedHoldMs))
    }
    const { afterMs, canWait, runnable } = last
    const ms = limitMs - afterMs
    this.with.turns.ran(runnable, ms, false)
    const ofMemory = this.with.turns.overruns.noteGrowth(
      runnable,
      ms,
      this.with.timers.heapGrowth?.(runnable.procedure),
    )
    const allowedMs = this.allowedMs(runnable)
    const isAlone = this.holdsLog || this.isPlanned(last, plan)
    this.restAfter(last, plan)
    if (ms >= heldMs) this.knownLong.set(nameOf(runnable), true)
    if (ofMemory !== undefined) return this.overran(last, ms, ofMemory)
    // A first stop may be the fault of a busy machine.
    const isAtFault = ms >= nearly * allowedMs && (isAlone || allowedMs < runnable.limitMs)
    if (isAtFault && !this.excuses(last.run, elapsedMs - limitMs)) {
      const limited = { ...runnable, limitMs: Math.min(runnable.limitMs, unlimitedHoldMs) }
      return this.overran(last, allowedMs, this.with.turns.overruns.defectAfter(allowedMs, limited))
    }
    if (canWait && !isAlone && this.with.turns.isSlow(runnable)) return tryAgain
    if (canWait && ms >= heldMs && !this.holdsLog) return tryAgain
    if (!canWait || ms < heldMs) return this.need(Math.ceil(2 * afterMs) + allowedMs + slackMs, runnable)
    // This node may have lost the lead, so its next batch ends the hold, and tells the next leader.
    this.longRun = { ...reportOf(runnable, ms), nextTryMs: allowedMs }
    return tryAgain
  }

  /** If a stop has come very late, the whole process may have been paused. So the run gets one more try. */
  private excuses(run: Run, afterLimitMs: number): boolean {
    if (afterLimitMs < lateMs || nameOfRun(run) === this.excused) return false
    this.excused = nameOfRun(run)
    return true
  }

  private need(limitMs: number, runnable?: Runnable): Spoiled {
    this.hold = { limitMs, isGranted: false, isExtension: this.holdsLog, runnable }
    return tryAgain
  }

  private overran({ run, runnable }: Timed, allowedMs: number, defect: Overrun): Spoiled {
    const stop = this.with.turns.overruns.noteStop(runnable, defect)
    if (stop?.culprit !== undefined) {
      this.longRun = { ...reportOf(runnable, allowedMs, stop.culprit), ...stop, ...this.noteIfSkipped(run) }
    } else if (stop !== undefined) this.longRun ??= { ...reportOf(runnable, allowedMs), ...stop }
    return this.blame([run], defect)
  }

  /** Without `onStop`, a row that has overrun stays as it is, and only the nodes remember it. */
  private noteIfSkipped(run: Run): Pick<LongRun, "skipped"> {
    if (run.reason._tag !== "Row" || run.reason.row.table.turns?.onStop !== undefined) return {}
    const skipped = nameOfRun(run)
    this.with.turns.overruns.noteEndlessRow(skipped)
    return { skipped }
  }

  /** Has these runs die at once next time. If they were dying that way already, no handler is at fault. */
  private blame(runs: ReadonlyArray<Run>, defect: Overrun): Spoiled {
    const { overruns } = this.with.turns
    const fresh = runs.filter((run) => overruns.defectOf(run, nameOfRun) === undefined)
    for (const run of fresh) overruns.quarantine(nameOfRun(run), defect)
    if (fresh.length > 0) return tryAgain
    const handled = runs.flatMap((run) => run.reason._tag === "Row" && overruns.defectOf(run, nameOfRun) || [])
      .filter(({ isUnhandled }) => !isUnhandled)
    for (const earlier of handled) earlier.isUnhandled = true
    if (handled.length > 0) return tryAgain
    this.hold = undefined
    return { refusal: `a batch has failed outside its handlers, in deadlines.next or a Schema: ${defect.message}` }
  }
}
