/**
 * The pace of one batch. It gives due rows and calls a slice of time each, and measures every run.
 *
 * It runs under the time limit of its batch, so the scheduler hears of the times only afterwards.
 *
 * @module
 */
import { violated } from "../../../internal/invariant.ts"
import { finishPromises } from "../../../internal/time/microtasks.ts"
import { isUnderLimit } from "../../../internal/time/timeLimit.ts"
import { defaultTimeLimitMs } from "../../machine/service/annotations.ts"
import type { Call } from "../../machine/Batch.ts"
import type { DueRow } from "../../machine/due/DueRows.ts"
import type { Pace, Run } from "../../machine/Evaluator.ts"
import type { LeaderEvaluator } from "../../machine/LeaderEvaluator.ts"
import type { Prefetcher } from "../../machine/rows/StoredTables.ts"
import { bookkeeping, ofCall, type Runnable } from "../../machine/run/Runnable.ts"
import type { ServiceInstance } from "../../machine/ServiceInstance.ts"
import type { Waiter } from "../../machine/transactions/Waiters.ts"
import type { Draft, Request } from "../RequestQueue.ts"
import { areAlike, calmRuns, lightMs, slowMs } from "../turns/Costs.ts"
import { nameOfCall, nameOfRun } from "../turns/names.ts"
import { batchSliceMs, type CallKind, sliceMs, type Turns } from "../turns/Turns.ts"
import type { Chosen } from "./Agenda.ts"
import type { Agendas, Located } from "./Agendas.ts"

/** A batch runs either quick work, which may include due rows, or one slow call or row. */
export type Plan =
  | { readonly _tag: "Quick"; readonly hasRows: boolean }
  | { readonly _tag: "SlowCall"; readonly runnable: Runnable }
  | { readonly _tag: "SlowRow" } & Located

/** A run of this batch. */
export interface Timed {
  readonly run: Run
  readonly runnable: Runnable
  /** Whether a later batch can run it by itself. A deadline cannot wait, and nor can a call or a row whose locks are free again. */
  readonly canWait: boolean
  /** How long the batch had run before it. */
  readonly afterMs: number
  ms: number
  /** How many runs it stands for; see `seriesFor`. */
  count: number
}

interface Dependencies {
  readonly turns: Turns
  readonly evaluator: Pick<LeaderEvaluator, "answerLength" | "countStoredRows" | "find" | "weighChanges">
  /** Whether a recent write set was long. Otherwise light runs are not worth weighing. */
  readonly weighsAll: boolean
  /** Whether it has the long time limit of a hold. */
  readonly holdsLog: boolean
  readonly agendas: Agendas
  readonly prefetcher: Prefetcher | undefined
}

/** A run that adds so much to the log counts as slow, however quick its handler is. */
const slowLength = 2 ** 19

/**
 * Every node must write each row that a run adds to the disk, and read each that it removes. That costs about as much as this
 * many characters of the log.
 */
const storedRowLength = 512

/** They do that after the batch. So a full slice of due rows gives way to others for twice that time. */
const givingWayMsPerRow = 2 * slowMs * storedRowLength / slowLength

/** The slices of calls and of due rows together. */
const wholeBatchMs = 2 * batchSliceMs

/** A call is ordinary if it adds fewer rows than this to the due tables of its service. */
const bulkRows = 32

/** A client may send the same call again under another number. */
const nameOfWork = (run: Run): string =>
  run.reason._tag === "Call" ? JSON.stringify([run.reason.call.payload]) : nameOfRun(run)

export class Slice implements Pace {
  readonly plan: Plan
  readonly draft: Draft
  readonly runs: Array<Timed> = []
  /** The services whose due rows it has left for lack of time. */
  private readonly cut = new Set<ServiceInstance>()
  private readonly usedMs = { calls: 0, due: 0 }
  private readonly dueRuns = { light: 0, heavy: 0, ms: 0 }
  /** The kinds of its own calls. */
  private readonly called = new Set<CallKind>()
  /** The size of the due tables before the call that is running, until an ordinary call is found. */
  private rowsBefore = 0
  /** The class whose time is running, and its run if that has begun. */
  private current: keyof Slice["usedMs"] = "calls"
  private running: Timed | undefined
  hadSlowRun = false
  private resumed = 0
  /** About how many rows its runs have added to the disk, or removed. */
  private storedRows = 0
  /** Whether the locks of a slow run have become free, and the names of those that have given way. */
  private hasWokenSlowRun = false
  private readonly gaveWay: Array<string> = []
  /** The calls that have left the queue for locks without their run. */
  private readonly leftQueue: Array<Waiter> = []
  private resumedRow: DueRow | undefined
  private readonly beganMs: number
  private lapMs: number
  /** The request and the rows that were chosen last. The rows of other services may come between a choice and its run. */
  private request: Request | undefined
  private readonly rows = new Map<ServiceInstance, Runnable>()
  /** The run that this request may join. */
  private series: Timed | undefined
  private readonly with: Dependencies

  constructor(dependencies: Dependencies, plan: Plan, draft: Draft) {
    this.with = dependencies
    this.plan = plan
    this.draft = draft
    this.beganMs = this.lapMs = dependencies.turns.nowMs()
  }

  /** Whether it may run due rows of which the services' own times say nothing. */
  get hasChosenRows(): boolean {
    return this.plan._tag === "SlowRow" || this.with.agendas.areBehind
  }

  get sortedRows(): number {
    return this.with.agendas.sortedRows
  }

  /** The procedure of each run. */
  get procedures(): ReadonlyArray<string> {
    return this.runs.map(({ runnable }) => runnable.procedure)
  }

  /** Whether all its runs were of services with an `unchecked` state. */
  get isUnchecked(): boolean {
    return this.runs.every(({ run }) => run.service.service.isUnchecked)
  }

  /** How long it has run. */
  get elapsedMs(): number {
    return this.with.turns.nowMs() - this.beganMs
  }

  /** Whether due rows have used up their slice. Only light rows need a long one to be worth a write to disk. */
  get isFullOfRows(): boolean {
    const { dueRuns, usedMs: { calls, due } } = this
    // A first run is often heavy. If it ended the slice after a long look for rows, hardly any would run.
    if (dueRuns.heavy > dueRuns.light) return dueRuns.ms >= sliceMs || due >= batchSliceMs
    return due >= batchSliceMs && (!this.isLong || calls + due >= wholeBatchMs)
  }

  order(services: ReadonlyArray<ServiceInstance>): ReadonlyArray<ServiceInstance> {
    return this.with.agendas.order(services)
  }

  hasRows(service: ServiceInstance): boolean {
    return this.with.agendas.hasRows(service) || (this.plan._tag === "SlowRow" && this.plan.service === service)
  }

  maxRows(service: ServiceInstance): number {
    return this.with.agendas.maxRows(service)
  }

  nextRow(service: ServiceInstance, isNested: boolean): DueRow | undefined {
    const { agendas } = this.with
    if (isNested && agendas.isBehind(service)) return undefined
    this.lap("due")
    const chosen = this.choose(service)
    if (chosen === undefined) agendas.left(service)
    else this.rows.set(service, chosen.runnable)
    return chosen?.row
  }

  takes(index: number): boolean {
    const { draft: { batch, requests }, with: { agendas, prefetcher } } = this
    const request = this.request = requests[index] ?? violated("a batch has more entries than requests")
    this.series = this.seriesFor(request.runnable)
    if (this.series === undefined) this.lap("calls")
    if ((index > 0 && this.isFullOfCalls(request.runnable)) || agendas.holdUp(request.entry)) return false
    // Whoever has waited for a slow run must not wait for a second one.
    if (this.hadSlowRun && (index > 0 || this.runs.at(-1)?.canWait === true)) return false
    prefetcher?.before(batch.entries, index)
    return true
  }

  resumes(call: Call): boolean {
    const found = this.with.evaluator.find(call.service, call.procedure)
    return this.mayResume(typeof found === "string" ? bookkeeping : ofCall(found.procedure, call), nameOfCall(call))
  }

  resumesRow(service: ServiceInstance, row: DueRow): boolean {
    const agenda = this.with.agendas.of(service)
    if (!agenda.isDue({ row })) return false
    const runnable = agenda.runnableOf(row)
    if ((this.resumedRow !== undefined && this.isFullOfRows) || !this.mayResume(runnable, agenda.nameOf(row))) {
      agenda.endPause(row)
      return false
    }
    this.resumedRow = row
    this.rows.set(service, runnable)
    return true
  }

  left(waiter: Waiter): void {
    if (waiter.job._tag === "Call") this.leftQueue.push(waiter)
  }

  beganMsOf(job: string): number | undefined {
    return this.with.turns.wokenRuns.beganMsOf(job)
  }

  isForSlowRow(): boolean {
    return this.plan._tag === "SlowRow"
  }

  freeRows(): boolean {
    return this.with.agendas.freeRows()
  }

  /** Only a caller that sends in bulk waits for its messages. It gains most if they are never stored. */
  sweepsAgain(): boolean {
    const run = this.running?.run
    return run?.reason._tag === "Call" && !this.serves("ordinary") && this.isBulk(run)
  }

  begin(run: Run): void {
    const { reason, service, where } = run
    if (this.series !== undefined && reason._tag === "Call" && reason.call === this.request?.entry) {
      this.series.count++
      return
    }
    const kind = reason._tag === "Call" ? "calls" : "due"
    if (this.running !== undefined || kind !== this.current) this.lap(kind)
    const chosen = reason._tag === "Row"
      ? this.rows.get(service)
      : reason._tag === "Call" && reason.call === this.request?.entry
      ? this.request.runnable
      : undefined
    const runnable = chosen ??
      (reason._tag === "Call"
        ? ofCall(reason.procedure, reason.call)
        : { procedure: where, actor: "", limitMs: defaultTimeLimitMs })
    const canWait = chosen !== undefined && !(reason._tag === "Row" && reason.row === this.resumedRow)
    this.running = { run, runnable, canWait, afterMs: this.lapMs - this.beganMs, ms: 0, count: 1 }
    this.runs.push(this.running)
    if (kind === "calls" && !this.called.has("ordinary")) this.rowsBefore = service.dueWork.rows.size
    const { crashes, overruns } = this.with.turns
    const refusal = crashes.begin(runnable, run, nameOfWork)
    if (refusal !== undefined && overruns.defectOf(run, nameOfRun) === undefined) {
      overruns.quarantine(nameOfRun(run), refusal)
    }
  }

  finish(): void {
    finishPromises()
    // The write set of many runs must not count against the last one.
    if (this.runs.length > 1) this.lap(this.current)
    else if (this.running !== undefined) this.running.ms = this.logMsOf(this.running, this.elapsedMs)
  }

  /** Call it right after the write set is made. On a starved machine, leaving the time limit would make any run look slow. */
  endLastRun(): void {
    if (this.running !== undefined) this.lap(this.current)
  }

  /** Call it once the batch is evaluated. Tells the scheduler what it has used. */
  end(): void {
    this.lap("calls")
    const { usedMs: { calls, due }, with: { agendas, turns } } = this
    this.noteRuns()
    this.noteWokenRuns()
    if (this.draft.requests.length > 0) turns.used("calls", calls)
    for (const kind of this.called) turns.noteCall(kind)
    if (this.rows.size > 0 || due >= batchSliceMs / 2) turns.used("due", due)
    if (this.isFullOfRows) {
      turns.giveWay("due", this.storedRows * givingWayMsPerRow)
      turns.changedStoredRows("due", this.storedRows)
    }
    if (this.hadSlowRun) turns.changedStoredRows("slow", this.storedRows)
    agendas.settle(this.cut)
  }

  /** In a long series of light runs that are alike, the later ones say nothing new. */
  private noteRuns(): void {
    const { turns } = this.with
    let light: Runnable | undefined
    let repeats = 0
    for (const { ms, run, runnable } of this.runs) {
      repeats = ms < lightMs && light !== undefined && areAlike(light, runnable) ? repeats + 1 : 0
      light = ms < lightMs ? runnable : undefined
      if (repeats < calmRuns && turns.overruns.defectOf(run, nameOfRun) === undefined) turns.ran(runnable, ms)
    }
  }

  private noteWokenRuns(): void {
    const { gaveWay, leftQueue, runs, with: { turns: { wokenRuns } } } = this
    for (const name of gaveWay) wokenRuns.noteGivingWay(name)
    for (const { name, rank } of leftQueue) wokenRuns.keepAge(name, rank.beganMs)
    const slow = this.resumed > 0 ? runs.findLast(({ canWait, ms }) => !canWait && ms >= slowMs) : undefined
    if (slow !== undefined) wokenRuns.pause(slow.ms)
  }

  /**
   * Whether a run whose locks are free again may go on in this batch. Outside a pause, the first quick run always may, so transactions
   * cannot starve it. No run follows a slow one, even if that has given way, or it would pass that run.
   */
  private mayResume(runnable: Runnable, name: string): boolean {
    const { turns, turns: { wokenRuns } } = this.with
    this.lap("calls")
    const isOver = this.hasWokenSlowRun || this.hadSlowRun || this.usedMs.calls >= batchSliceMs
    const hasTime = (this.resumed++ === 0 || !isOver) && !wokenRuns.isPausingAt(this.beganMs)
    if (!turns.isSlow(runnable)) return hasTime
    this.hasWokenSlowRun = true
    if (hasTime && wokenRuns.hasGivenWay(name)) return true
    this.gaveWay.push(name)
    return false
  }

  /** Similar calls share one record while their total time is light. Under a time limit they do not, since a stop must blame one call. */
  private seriesFor(runnable: Runnable): Timed | undefined {
    const { running } = this
    if (runnable.limitMs < Infinity || running === undefined || isUnderLimit()) return undefined
    const isLight = this.with.turns.nowMs() - this.lapMs < lightMs
    return isLight && areAlike(running.runnable, runnable) ? running : undefined
  }

  private choose(service: ServiceInstance): Chosen | undefined {
    const { plan } = this
    const agenda = this.with.agendas.of(service)
    if (plan._tag === "SlowRow" && plan.service === service && !this.rows.has(service)) {
      return service.dueWork.rows.has(plan.row) ? plan : undefined
    }
    // A row that nobody knows to be long would get the call's hold. Only a service without owners keeps its rows before its calls.
    const leavesHold = plan._tag === "SlowCall" && this.with.holdsLog && agenda.hasOwners
    if (this.mayRunRows && !leavesHold) return agenda.next(this.hasLookedEnough)
    this.cut.add(service)
    return undefined
  }

  /**
   * Whether light rows may use the time that calls leave. A burst that ends within its batch is never stored, which saves the
   * other nodes half of their work.
   */
  private get isLong(): boolean {
    return this.serves("bulk") && !this.serves("ordinary")
  }

  private serves(kind: CallKind): boolean {
    return this.called.has(kind) || this.with.turns.expects(kind, this.beganMs)
  }

  /** Calls without a time limit are sure to be quick. Their batch is nearly done after a slice, and a second one would cost more. */
  private isFullOfCalls({ limitMs }: Runnable): boolean {
    const { calls, due } = this.usedMs
    if (limitMs === Infinity) return calls >= wholeBatchMs
    return calls >= batchSliceMs || (this.isLong && calls + due >= wholeBatchMs)
  }

  private get mayRunRows(): boolean {
    const { plan } = this
    const isPlanned = plan._tag === "SlowCall" || (plan._tag === "Quick" && plan.hasRows)
    return isPlanned && !this.isFullOfRows && !this.hadSlowRun
  }

  private readonly hasLookedEnough = (): boolean => {
    this.lap("due")
    return this.usedMs.due >= batchSliceMs / 2
  }

  /** The least that a run counts for, given what it adds to the log. Every node must send, store and read that. */
  private logMsOf({ runnable: { limitMs } }: Timed, spentMs: number): number {
    const { evaluator, prefetcher, weighsAll } = this.with
    if (limitMs === Infinity) return 0
    const isWeighed = spentMs < slowMs && (weighsAll || spentMs >= lightMs)
    const storedRows = prefetcher === undefined ? 0 : evaluator.countStoredRows()
    this.storedRows += storedRows
    const length = evaluator.answerLength + (isWeighed ? evaluator.weighChanges() : 0) + storedRows * storedRowLength
    const ms = slowMs * length / slowLength
    return ms < lightMs ? 0 : Math.min(ms, slowMs, limitMs)
  }

  private count({ ms, run }: Timed): void {
    if (run.reason._tag !== "Call") {
      this.dueRuns[ms < lightMs ? "light" : "heavy"]++
      if (ms < slowMs) this.dueRuns.ms += ms
    } else if (!this.called.has("ordinary")) this.called.add(this.isBulk(run) ? "bulk" : "ordinary")
  }

  /** Call it right after the run. */
  private isBulk({ service }: Run): boolean {
    return service.dueWork.rows.size >= this.rowsBefore + bulkRows
  }

  /** Ends the run that is under way. The time from now on belongs to this class. */
  private lap(next: Slice["current"]): void {
    const { running } = this
    if (running !== undefined) {
      finishPromises()
      this.with.turns.crashes.end("completed")
    }
    const nowMs = this.with.turns.nowMs()
    const spentMs = nowMs - this.lapMs
    const ms = running === undefined ? spentMs : Math.max(spentMs, running.ms, this.logMsOf(running, spentMs))
    if (running !== undefined) running.ms = ms < slowMs ? ms / running.count : ms
    if (running !== undefined && ms >= slowMs) this.hadSlowRun = true
    else this.usedMs[this.current] += ms
    if (running !== undefined) this.count(running)
    this.running = this.series = undefined
    this.current = next
    this.lapMs = nowMs
  }
}
