/**
 * What others are owed after a long run. Shares alone would let them wait for several: long runs move the lead, and each
 * leader knows only what was used there. But every node hears of every long run.
 *
 * @module
 */
import { briefMs } from "./times.ts"

/** A long run at any node, and the groups that have had a turn since. */
interface LongRun {
  readonly ms: number
  readonly endMs: number
  readonly served: Set<string>
}

export const isMuchShorter = (ms: number, thanMs: number): boolean => 2 * ms <= thanMs

export class OwedTurns {
  /** The latest long run of each size. Each is much shorter than those before it. */
  private runs: ReadonlyArray<LongRun> = []
  /** The latest long run of each procedure, even if it was only a first try. */
  private readonly ofProcedures = new Map<string, Omit<LongRun, "served">>()
  private readonly nowMs: () => number

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
  }

  /** After a long run, much shorter ones are owed as much time, up to a maximum. */
  isOwedTime(ms: number, maxMs: number = Infinity): boolean {
    const untilMs = this.nowMs() + ms
    return this.runs.some((run) => isMuchShorter(ms, run.ms) && untilMs <= run.endMs + Math.min(run.ms, maxMs))
  }

  /** Each of their groups is owed one turn in any case. */
  isOwedTurn(ms: number, group: string): boolean {
    return this.runs.some((run) => isMuchShorter(ms, run.ms) && !run.served.has(group))
  }

  /** Procedures with long runs take turns. One is owed the turn of another that has run since, once it has rested as long as it ran. */
  isOwedTurnOf(procedure: string, other: string): boolean {
    const [own, others] = [this.ofProcedures.get(procedure), this.ofProcedures.get(other)]
    if (own === undefined || others === undefined) return others !== undefined
    return own.endMs < others.endMs && own.endMs + own.ms <= this.nowMs()
  }

  noteTurn(group: string): void {
    for (const { served } of this.runs) served.add(group)
  }

  /** Notes a slow run at any node. After a first try that was stopped, shorter runs are owed nothing. */
  noteRun(procedure: string, ms: number, hasEnded: boolean): void {
    if (ms >= briefMs) this.ofProcedures.set(procedure, { ms, endMs: this.nowMs() })
    if (ms < (hasEnded ? briefMs : 2 * briefMs)) return
    const longer = this.runs.filter((run) => isMuchShorter(ms, run.ms))
    this.runs = [...longer, { ms, endMs: this.nowMs(), served: new Set() }]
  }
}
