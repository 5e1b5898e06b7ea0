/**
 * Gives less time to the runs that resemble one which has exceeded its time limit.
 *
 * - Its own actor gets only a short time for that procedure.
 * - Once a second actor overruns, *bystanders* get half of the time limit: the actors for which this node has not seen the procedure
 *   end. Each one that is cut short halves that again. So any number of them cost others about one more limit, and brief tries.
 * - If the node had seen it end for the culprit too, as for any live query, then only later runs count.
 * - Calls, due rows and the retries of stopped rows count separately. Rows are spared if they differ from all culprits: see
 *   `Culprits.ts`.
 * - A procedure with the annotation `Bounded` always keeps its limit. Operators need those most when a node is in trouble.
 *
 * A probation ends by itself. For an actor and for retries, the next one lasts twice as long.
 *
 * @module
 */
import { Recent } from "../../../internal/Recent.ts"
import type { Runnable } from "../../machine/run/Runnable.ts"
import { maxOverruns } from "../limits.ts"
import type { Costs } from "./Costs.ts"
import { Culprits } from "./Culprits.ts"
import { culpritOf } from "./names.ts"
import { briefMs, shortMs } from "./times.ts"

/** How long a probation lasts after so many earlier overruns. */
const probationMs = {
  ofActor: (earlier: number): number => 300_000 * 2 ** earlier,
  ofProcedure: (earlier: number): number => earlier > 0 ? 60_000 : 0,
  ofRetries: (earlier: number): number => 300_000 * 2 ** earlier,
}

/** The longest probation. Overruns are forgotten when none has followed for so long after it. */
const maxProbationMs = 3_600_000

/** The bystanders that were cut short are forgotten if none has followed for so long. */
const cutsMs = 120_000

/** After so many halvings, any time limit is brief. */
const maxCuts = 32

/** A bystander never gets its whole limit, because its stop would then not count as a cut. */
const maxShare = 0.9

interface Cuts {
  readonly culprits: Set<string>
  readonly untilMs: number
}

interface Probation {
  readonly overruns: number
  readonly untilMs: number
}

type Grouped = Pick<Runnable, "procedure" | "isDue" | "isRetry" | "sender" | "cohort">

/** The runs of a procedure that go on probation together. */
const groupOf = ({ isDue, isRetry, procedure }: Grouped): string =>
  `${isRetry ? "retries" : isDue ? "rows" : "calls"} of ${procedure}`

const nameOf = (runnable: Runnable): string => `${runnable.procedure} ${culpritOf(runnable)}`

export class Probations {
  private readonly ofActors = new Recent<Probation>(maxOverruns)
  /** Those among them whose stop has come late. */
  private readonly unstoppable = new Recent<true>(maxOverruns)
  /** Each probation also names the culprit of the latest overrun in its group. */
  private readonly ofGroups = new Map<string, Probation & { readonly culprit: string }>()
  private readonly cuts = new Map<string, Cuts>()
  private readonly culprits: Culprits
  private readonly costs: Costs
  private readonly nowMs: () => number

  constructor(costs: Costs, nowMs: () => number) {
    this.costs = costs
    this.nowMs = nowMs
    this.culprits = new Culprits(nowMs)
  }

  /** How long a run may take. */
  allowedMs(runnable: Runnable): number {
    const { allowance, isRetry, limitMs } = runnable
    if (allowance === "full" || (allowance === undefined && this.ofGroups.size === 0)) return limitMs
    if (runnable.isBounded === true) return limitMs
    if (this.hasOwn(runnable)) return Math.min(limitMs, shortMs)
    if (!this.isDoubted(runnable)) return limitMs
    // A retry was stopped before, so another 250 ms would not help. If a deploy has made it quick, a short time is enough.
    return Math.min(limitMs, isRetry ? shortMs : Math.max(briefMs, Math.ceil(this.ofBystanderMs(runnable))))
  }

  /** Whether a run gets less time only because others have overrun. */
  isBystander(runnable: Runnable): boolean {
    return !this.hasOwn(runnable) && this.allowedMs(runnable) < runnable.limitMs
  }

  /** Whether a run may take only a short time, and would not stop then. */
  forbids(runnable: Runnable): boolean {
    return !this.unstoppable.isEmpty && this.allowedMs(runnable) < runnable.limitMs &&
      this.unstoppable.get(nameOf(runnable)) === true
  }

  /** Notes that a run has had its whole time limit. `culprit` is the result of `culpritOf`. */
  add(run: Grouped & Pick<Runnable, "actor">, culprit: string): void {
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
    if (this.lasts(this.ofGroups.get(group)) && this.costs.hasEnded(run)) this.costs.doubtEnded(run.procedure)
  }

  /** Notes that a bystander has used up its shorter time. */
  cut(run: Grouped, culprit: string): void {
    const culprits = this.cutsOf(run) ?? new Set()
    if (culprits.size < maxCuts) culprits.add(culprit)
    this.cuts.set(groupOf(run), { culprits, untilMs: this.nowMs() + cutsMs })
  }

  /** Notes an overrun with a late stop. Returns false if its culprit is on probation for one already. */
  noteUnstoppable(procedure: string, culprit: string): boolean {
    const name = `${procedure} ${culprit}`
    const isKnown = this.unstoppable.get(name) === true && this.lasts(this.ofActors.get(name))
    this.unstoppable.set(name, true)
    return !isKnown
  }

  /** A bystander gets up to twice the time of recent slow runs, until the stopped ones have used up a whole limit. */
  private ofBystanderMs(runnable: Runnable): number {
    const { limitMs } = runnable
    const cuts = this.cutsOf(runnable)
    const tries = 1 + (cuts?.size ?? 0)
    if (tries > maxCuts || cuts?.has(culpritOf(runnable)) === true) return 0
    const usualMs = Math.min(2 * this.costs.neededMs(runnable), maxShare * limitMs)
    return Math.max(limitMs / 2 ** tries, tries * usualMs <= limitMs ? usualMs : 0)
  }

  private cutsOf(run: Grouped): Set<string> | undefined {
    const cuts = this.cuts.get(groupOf(run))
    return cuts !== undefined && this.nowMs() < cuts.untilMs ? cuts.culprits : undefined
  }

  /** Whether it has overrun itself, or another run for its actor has. */
  private hasOwn(runnable: Runnable): boolean {
    return runnable.allowance !== undefined || this.lasts(this.ofActors.get(nameOf(runnable)))
  }

  /** Whether a run is on probation because others like it have overrun. */
  private isDoubted(runnable: Runnable): boolean {
    const { costs, culprits } = this
    if (costs.isUnstoppable(runnable) || costs.hasEnded(runnable)) return false
    if (runnable.isDue && culprits.differFrom(runnable)) return false
    const groups = [groupOf(runnable), groupOf({ ...runnable, isRetry: false })]
    return groups.some((group) => this.lasts(this.ofGroups.get(group)))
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
