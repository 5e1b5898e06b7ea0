/**
 * Remembers the runs that have exceeded their time limit, so that an endless handler costs others that limit once.
 *
 * The run itself is in **quarantine**: its repeat dies at once, and so its caller or its row learns of the fault. Runs like it
 * are on probation; see `Probations.ts`.
 *
 * A run that fills the heap quickly gets only the time that the heap allows, and overruns if it has not ended by then.
 * If it is suspected of ending nodes, each try gets at most twice the time of the last, with a look at the heap in between.
 *
 * @module
 */
import { Recent } from "../../../internal/Recent.ts"
import { CutShort, type Overrun, type Runnable } from "../../machine/run/Runnable.ts"
import type { Allowance } from "../../machine/service/Service.ts"
import type { LongRun } from "../../machine/WriteSet.ts"
import { maxOverruns } from "../limits.ts"
import { type Costs, type Named, slowMs } from "./Costs.ts"
import { cutShort, endsNodes, FatalOverrun, notRun, overrun, repeated, tooBusy, tooGreedy } from "./defects.ts"
import { LostRuns } from "./LostRuns.ts"
import { culpritOf } from "./names.ts"
import { Probations } from "./Probations.ts"
import { briefMs } from "./times.ts"

const quarantineMs = 60_000

/** The part of the free heap for which a run gets time, and the part at which a stop counts as an overrun. */
const heapShare = { allowed: 0.4, fatal: 0.25 }

/** Why a run was stopped. */
export type Stop = Pick<LongRun, "culprit" | "bystander" | "isFatal" | "nextTryMs">

/** The overruns that one node knows of. */
export class Overruns {
  readonly probations: Probations
  readonly lostRuns: LostRuns
  private readonly quarantined = new Recent<{ readonly defect: Overrun; readonly untilMs: number }>(maxOverruns)
  /** When the last of those ends; `undefined` once it has. */
  private quarantinesEndMs: number | undefined
  /** The rows that have overrun, and whose table cannot store that. */
  private readonly endlessRows = new Recent<true>(maxOverruns)
  /** For the runs that were stopped lately, the time that the heap allows. */
  private readonly byHeap = new Recent<{ readonly ms: number; readonly untilMs: number }>(maxOverruns)
  private readonly costs: Costs
  private readonly nowMs: () => number

  constructor(costs: Costs, nowMs: () => number) {
    this.costs = costs
    this.nowMs = nowMs
    this.probations = new Probations(costs, nowMs)
    this.lostRuns = new LostRuns(nowMs)
  }

  /** How long a run may take. */
  allowedMs(runnable: Runnable): number {
    const safeMs = this.isSuspect(runnable) ? this.ofSuspectMs(runnable) : this.nextTryMs(runnable)
    return Math.min(this.probations.allowedMs(runnable), safeMs ?? Infinity)
  }

  /** The defect of a run that was stopped after the time that it was allowed. */
  defectAfter(allowedMs: number, runnable: Runnable): Overrun {
    if (allowedMs >= runnable.limitMs) return runnable.isBounded === true ? tooBusy(allowedMs) : overrun(allowedMs)
    return this.probations.isBystander(runnable) ? cutShort(allowedMs, runnable) : repeated(allowedMs, runnable)
  }

  /** Learns from a run that is given up with this defect. Returns what other nodes need to learn the same, if anything. */
  noteStop(runnable: Runnable, defect: Overrun): Stop | undefined {
    const culprit = culpritOf(runnable)
    if (defect instanceof CutShort) {
      this.probations.cut(runnable, culprit)
      return { bystander: culprit }
    }
    if (!defect.hadFullLimit) return undefined
    this.probations.add(runnable, culprit)
    return { culprit, ...defect instanceof FatalOverrun && { isFatal: true } }
  }

  /** The time that the heap allows a run which was stopped lately. */
  nextTryMs({ actor, procedure }: Named): number | undefined {
    const byHeap = this.byHeap.isEmpty ? undefined : this.byHeap.get(`${procedure} ${actor}`)
    return byHeap !== undefined && this.nowMs() < byHeap.untilMs ? byHeap.ms : undefined
  }

  limitNextTry({ actor, procedure }: Named, ms: number): void {
    this.byHeap.set(`${procedure} ${actor}`, { ms, untilMs: this.nowMs() + quarantineMs })
  }

  /** Notes the part of the free heap that a run had filled when it was stopped. Returns a defect if it must not go further. */
  noteGrowth(runnable: Runnable, ms: number, share = 0): Overrun | undefined {
    // A shorter run has shared its time limit with others.
    if (ms < briefMs / 2) return undefined
    this.byHeap.delete(`${runnable.procedure} ${runnable.actor}`)
    const defect = share >= heapShare.fatal ? tooGreedy(ms) : this.isToBlame(runnable) ? endsNodes() : undefined
    const allowedMs = Math.ceil(ms * heapShare.allowed / share)
    if (defect !== undefined) this.lostRuns.blame(runnable)
    else if (this.isSuspect(runnable)) this.limitNextTry(runnable, Math.min(allowedMs, Math.ceil(2 * ms)))
    else if (allowedMs < runnable.limitMs) this.limitNextTry(runnable, allowedMs)
    return defect
  }

  /** A quick run gets only a brief time anyway. */
  private isSuspect(runnable: Runnable): boolean {
    return this.lostRuns.isSuspect(runnable) && runnable.limitMs < Infinity && this.costs.of(runnable) >= slowMs
  }

  private isToBlame(runnable: Runnable): boolean {
    return runnable.allowance !== "full" && this.isSuspect(runnable) && this.lostRuns.isToBlame(runnable)
  }

  private ofSuspectMs(runnable: Runnable): number {
    const { costs } = this
    if (this.isToBlame(runnable)) return briefMs
    const endedMs = costs.isKnownSlow(runnable) && costs.wasStoppedAfter(runnable) === 0 ? costs.of(runnable) : 0
    return this.nextTryMs(runnable) ?? Math.max(briefMs, Math.ceil(2 * endedMs))
  }

  /** Call it before a run in a turn of its own. Has it die at once if it may take only a short time, and would not stop then. */
  screen(runnable: Runnable, nameOf: () => string): void {
    if (!this.probations.forbids(runnable)) return
    if (this.defectOf(undefined, nameOf) === undefined) this.quarantine(nameOf(), notRun(runnable))
  }

  noteEndlessRow(name: string): void {
    this.endlessRows.set(name, true)
  }

  /** Such a row gets only a short time from then on, as a message does. */
  allowanceOf<A>(row: A, nameOf: (row: A) => string): Allowance | undefined {
    return !this.endlessRows.isEmpty && this.endlessRows.get(nameOf(row)) === true ? "short" : undefined
  }

  /** Has the run with this name die at once. */
  quarantine(name: string, defect: Overrun): void {
    this.quarantinesEndMs = this.nowMs() + quarantineMs
    this.quarantined.set(name, { defect, untilMs: this.quarantinesEndMs })
  }

  /** Whether a run has ever been in quarantine, as far as this node remembers. */
  wasStopped<A>(run: A, nameOf: (run: A) => string): boolean {
    return !this.quarantined.isEmpty && this.quarantined.get(nameOf(run)) !== undefined
  }

  /** The defect with which a run dies at once, if it is in quarantine. Its name is computed only if any run is. */
  defectOf<A>(run: A, nameOf: (run: A) => string): Overrun | undefined {
    if (this.quarantinesEndMs === undefined) return undefined
    const nowMs = this.nowMs()
    if (nowMs >= this.quarantinesEndMs) this.quarantinesEndMs = undefined
    const found = this.quarantined.get(nameOf(run))
    return found !== undefined && nowMs < found.untilMs ? found.defect : undefined
  }
}
