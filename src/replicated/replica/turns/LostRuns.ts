/**
 * Finds the runs that end their node, for example by filling its heap late. On Deno, only a timeout can stop a run.
 *
 * The log announces each long run. If its process is not heard of again, the run is *lost*. One loss is usually an ordinary crash,
 * so it only makes that actor a suspect. After a second one, it is to blame. A burst may have another actor at each loss, so several
 * recent losses count against the whole procedure. A node that restarts reads all of this from its log.
 *
 * @module
 */
import type { LongRun } from "../../machine/WriteSet.ts"

/** It outlasts the longest probation. */
const rememberedMs = 2 * 3_600_000

/** So many recent losses of other actors count as one loss of the actor itself. */
const ofBurst = { losses: 2, withinMs: 60_000 }

type Named = Pick<LongRun, "procedure" | "actor">

interface Loss {
  readonly procedure: string
  /** `undefined` once the run has been blamed. */
  readonly actor: string | undefined
  readonly fromMs: number
}

export class LostRuns {
  /** By the origin of the process, or by the procedure once a run has been blamed. */
  private readonly losses = new Map<string, Loss>()
  private readonly nowMs: () => number

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
  }

  /** Notes that another process begins a run. That counts as lost after this time. */
  begins(origin: string, { actor, procedure }: Named, withinMs: number): void {
    this.losses.set(origin, { procedure, actor, fromMs: this.nowMs() + withinMs })
  }

  /** Notes that a process lives, and its report of a long run if it has one. */
  hear(origin: string, run: LongRun | undefined): void {
    if (this.losses.size > 0) this.losses.delete(origin)
    if (run === undefined || run.nextTryMs !== undefined) return
    if (run.isFatal === true) this.blame(run)
    else this.forget(run)
  }

  /** Notes that a run would end its node. That counts as one loss for its procedure. */
  blame(run: Named): void {
    this.forget(run)
    this.losses.set(run.procedure, { procedure: run.procedure, actor: undefined, fromMs: this.nowMs() })
  }

  isSuspect(run: Named): boolean {
    return this.losses.size > 0 && this.countAgainst(run) > 0
  }

  isToBlame(run: Named): boolean {
    return this.countAgainst(run) > 1
  }

  private countAgainst({ actor, procedure }: Named): number {
    const losses = this.lossesOf(procedure)
    const others = losses.filter((loss) => loss.actor !== actor)
    const recent = others.filter(({ fromMs }) => this.nowMs() < fromMs + ofBurst.withinMs)
    const isWidespread = recent.length >= ofBurst.losses || others.some((loss) => loss.actor === undefined)
    return losses.length - others.length + Number(isWidespread)
  }

  private forget({ actor, procedure }: Named): void {
    for (const [name, loss] of this.losses) {
      if (loss.procedure === procedure && loss.actor === actor) this.losses.delete(name)
    }
  }

  private lossesOf(procedure: string): ReadonlyArray<Loss> {
    const nowMs = this.nowMs()
    for (const [name, { fromMs }] of this.losses) if (nowMs > fromMs + rememberedMs) this.losses.delete(name)
    return [...this.losses.values()].filter((loss) => loss.procedure === procedure && loss.fromMs <= nowMs)
  }
}
