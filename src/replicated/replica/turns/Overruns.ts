/**
 * Remembers the runs that have exceeded their time limit, so that an endless handler costs others that limit once.
 *
 * - The run itself is in **quarantine**: its repeat dies at once, and so its caller or its row learns of the fault.
 * - Its actor is on **probation**: further runs of that procedure get only a short time.
 * - Once a second actor overruns, the procedure is on probation for all actors that have not yet shown that it ends for
 *   them. Calls, due rows and their retries count separately. Rows are spared if they differ from all culprits: see `Culprits.ts`.
 *
 * A probation ends by itself. For an actor and for retries, the next one lasts twice as long.
 *
 * A run that fills the heap quickly gets only the time that the heap allows, and overruns if it has not ended by then.
 * If it is suspected of ending nodes, each try gets at most twice the time of the last, with a look at the heap in between.
 *
 * @module
 */
import { Duration } from "effect"
import { Recent } from "../../../internal/Recent.ts"
import { ofText } from "../../../model/hash.ts"
import type { Call } from "../../machine/Batch.ts"
import type { Run } from "../../machine/Evaluator.ts"
import { Overrun, type Runnable } from "../../machine/Runnable.ts"
import type { LongRun } from "../../machine/WriteSet.ts"
import { maxOverruns } from "../limits.ts"
import { type Costs, type Named, slowMs } from "./Costs.ts"
import { Culprits } from "./Culprits.ts"
import { LostRuns } from "./LostRuns.ts"

/** The longest run after which a leader is still sure to lead. It is half an election timeout. */
export const briefMs = 250

/** If a stop comes this late, the whole process may have been paused. */
export const lateMs = 250

/** The time limit of an actor on probation. */
export const shortMs = 50

const quarantineMs = 60_000

/** How long a probation lasts after so many earlier overruns. */
const probationMs = {
  ofActor: (earlier: number): number => 300_000 * 2 ** earlier,
  ofProcedure: (earlier: number): number => earlier > 0 ? 60_000 : 0,
  ofRetries: (earlier: number): number => 300_000 * 2 ** earlier,
}

/** The longest probation. Overruns are forgotten when none has followed for so long after it. */
const maxProbationMs = 3_600_000

/** The part of the free heap for which a run gets time, and the part at which a stop counts as an overrun. */
const heapShare = { allowed: 0.4, fatal: 0.25 }

interface Probation {
  readonly overruns: number
  readonly untilMs: number
}

type Grouped = Pick<Runnable, "procedure" | "isDue" | "isRetry" | "sender" | "cohort">

/** The runs of a procedure that go on probation together. */
const groupOf = ({ isDue, isRetry, procedure }: Grouped): string =>
  `${isRetry ? "retries" : isDue ? "rows" : "calls"} of ${procedure}`

const inWords = (ms: number): string => Duration.format(Duration.millis(ms))

const moreTime = "give the procedure a longer TimeLimit (an onResult or onDue must split its work instead)"

/** The defect of a handler that has exceeded its time limit. */
export const overrun = (limitMs: number): Overrun =>
  new Overrun(
    `it was stopped after ${inWords(limitMs)}; look for an endless loop, read large ranges in pages, or ${moreTime}`,
    true,
  )

/** The defect of a handler that was stopped after the time that it was allowed. */
export const defectAfter = (allowedMs: number, { limitMs, procedure }: Runnable): Overrun =>
  allowedMs >= limitMs ? overrun(allowedMs) : new Overrun(
    `it was stopped after ${
      inWords(allowedMs)
    }, because an earlier run of ${procedure} had used up its time limit of ` +
      `${inWords(limitMs)}, or its memory; look for an endless loop, or ${moreTime}`,
    false,
  )

/** The defect of a run that would have ended its node. */
export class FatalOverrun extends Overrun {}

/** The defect of a handler that was about to fill the heap. */
const tooGreedy = (ms: number): Overrun =>
  new FatalOverrun(
    `it was stopped after ${
      inWords(Math.round(ms))
    }, because it was filling the node's memory; look for an endless loop, or ` +
      "do less in one run",
    true,
  )

const endsNodes = (): Overrun =>
  new FatalOverrun(
    "it was stopped, because its node had ended during an earlier try, and not for the first time; look for a loop that " +
      "fills the memory, or for a crash in native code",
    true,
  )

const nativeCure = `look for an endless loop, move long calls of native code into a job, or ${moreTime}`

/** The defect of a handler that has exceeded its time limit, and could not be stopped then. */
export const nativeOverrun = (ms: number): Overrun =>
  new Overrun(
    `it was stopped after ${inWords(ms)}, and could not be interrupted sooner; ${nativeCure}`,
    true,
  )

const notRun = ({ procedure }: Runnable): Overrun =>
  new Overrun(
    `it was not run, because ${procedure} had exceeded its time limit, and could not be interrupted; ${nativeCure}`,
    false,
  )

/** Names what is put on probation if a run overruns. */
export const culpritOf = ({ actor, payload }: Runnable): string =>
  payload === undefined ? actor : `#${ofText(JSON.stringify(payload))}`

/** Describes a run for other nodes. */
export const reportOf = (
  { actor, cohort, isDue, isRetry, procedure, sender }: Runnable,
  ms: number,
  culprit?: string,
): LongRun => ({
  procedure,
  actor,
  ...sender !== undefined && { sender },
  ...isDue && { isDue },
  ...isDue && typeof cohort === "number" && culprit !== undefined && { cohort },
  ...isRetry && { isRetry },
  ms: Math.round(ms),
  ...culprit !== undefined && { culprit },
})

/** A name that all evaluations of one call share. */
export const nameOfCall = ({ request, session }: Call): string => `${session} ${request}`

/** A name that all evaluations of one run share. A row gets another one when it is due at another time. */
export const nameOfRun = ({ reason, where }: Pick<Run, "reason" | "where">): string =>
  reason._tag === "Call"
    ? nameOfCall(reason.call)
    : JSON.stringify([where, reason._tag === "Row" && reason.row.position])

/** The overruns that one node knows of. */
export class Overruns {
  readonly lostRuns: LostRuns
  private readonly quarantined = new Recent<{ readonly defect: Overrun; readonly untilMs: number }>(maxOverruns)
  /** When the last of those ends; `undefined` once it has. */
  private quarantinesEndMs: number | undefined
  private readonly ofActors = new Recent<Probation>(maxOverruns)
  /** Those among them whose stop has come late. */
  private readonly unstoppable = new Recent<true>(maxOverruns)
  /** Each probation also names the culprit of the latest overrun in its group. */
  private readonly ofGroups = new Map<string, Probation & { readonly culprit: string }>()
  private readonly culprits: Culprits
  /** For the runs that were stopped lately, the time that the heap allows. */
  private readonly byHeap = new Recent<{ readonly ms: number; readonly untilMs: number }>(maxOverruns)
  private readonly costs: Costs
  private readonly nowMs: () => number

  constructor(costs: Costs, nowMs: () => number) {
    this.costs = costs
    this.nowMs = nowMs
    this.culprits = new Culprits(nowMs)
    this.lostRuns = new LostRuns(nowMs)
  }

  /** How long a run may take. */
  allowedMs(runnable: Runnable): number {
    const safeMs = this.isSuspect(runnable) ? this.ofSuspectMs(runnable) : this.nextTryMs(runnable)
    return Math.min(this.byRecordMs(runnable), safeMs ?? Infinity)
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

  private byRecordMs(runnable: Runnable): number {
    const { allowance, limitMs, procedure } = runnable
    if (allowance !== undefined) return allowance === "full" ? limitMs : Math.min(limitMs, shortMs)
    if (this.ofGroups.size === 0) return limitMs
    if (this.lasts(this.ofActors.get(`${procedure} ${culpritOf(runnable)}`))) return Math.min(limitMs, shortMs)
    if (!this.isDoubted(runnable)) return limitMs
    return Math.min(
      limitMs,
      runnable.isRetry ? briefMs : Math.max(briefMs, Math.ceil(2 * this.costs.neededMs(runnable))),
    )
  }

  /** Whether a run is on probation because others like it have overrun. */
  private isDoubted(runnable: Runnable): boolean {
    const { costs, culprits } = this
    if (costs.isUnstoppable(runnable) || costs.hasEnded(runnable)) return false
    if (runnable.isDue && culprits.differFrom(runnable)) return false
    const groups = [groupOf(runnable), groupOf({ ...runnable, isRetry: false })]
    return groups.some((group) => this.lasts(this.ofGroups.get(group)))
  }

  /** Notes that a run has had its whole time limit. `culprit` is the result of `culpritOf`. */
  add(run: Grouped, culprit: string): void {
    const name = `${run.procedure} ${culprit}`
    const group = groupOf(run)
    if (run.isDue) this.culprits.add(run)
    // If the stop was late, `LateStops` corrects this right afterwards.
    this.costs.noteStop(run.procedure, "in time")
    const { ofActor, ofProcedure, ofRetries } = probationMs
    this.ofActors.set(name, this.after(this.ofActors.get(name), ofActor))
    const last = this.ofGroups.get(group)
    if (last?.culprit === culprit && !run.isRetry) return
    this.ofGroups.set(group, { ...this.after(last, run.isRetry ? ofRetries : ofProcedure), culprit })
  }

  /** Notes an overrun with a late stop. Returns false if its culprit is on probation for one already. */
  noteUnstoppable(procedure: string, culprit: string): boolean {
    const name = `${procedure} ${culprit}`
    const isKnown = this.unstoppable.get(name) === true && this.lasts(this.ofActors.get(name))
    this.unstoppable.set(name, true)
    return !isKnown
  }

  /** Call it before a run in a turn of its own. Has it die at once if it may take only a short time, and would not stop then. */
  screen(runnable: Runnable, nameOf: () => string): void {
    if (this.unstoppable.isEmpty || this.byRecordMs(runnable) >= runnable.limitMs) return
    if (this.unstoppable.get(`${runnable.procedure} ${culpritOf(runnable)}`) === undefined) return
    if (this.defectOf(undefined, nameOf) === undefined) this.quarantine(nameOf(), notRun(runnable))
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

  private lasts(probation: Probation | undefined): boolean {
    return probation !== undefined && this.nowMs() < probation.untilMs
  }

  /** The probation after one more overrun. Its length depends on the number of earlier ones. */
  private after(last: Probation | undefined, lengthOf: (earlier: number) => number): Probation {
    const nowMs = this.nowMs()
    const earlier = last === undefined || nowMs > last.untilMs + maxProbationMs ? 0 : last.overruns
    return { overruns: earlier + 1, untilMs: nowMs + Math.min(lengthOf(earlier), maxProbationMs) }
  }
}
