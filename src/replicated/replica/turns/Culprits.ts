/**
 * Remembers what the due rows that have overrun have in common: a sender, or the time at which they were due. Other rows of their
 * procedure are then no more likely to be endless than before.
 *
 * @module
 */
import type { Runnable } from "../../machine/run/Runnable.ts"

type Row = Pick<Runnable, "procedure" | "isRetry" | "sender" | "cohort">

/** A burst includes the rows that become due while its first two overrun. */
const burstMs = 10_000

/** Overruns that follow each other within this time are a stream, if their rows are not of one burst. */
const streamMs = 120_000

interface Common {
  /** `undefined` unless all had the same. */
  readonly sender: string | undefined
  /** The latest due time of their burst; `Infinity` for a stream. */
  readonly burstEndMs: number
  /** When a first try has last overrun. */
  readonly latestMs: number
}

export class Culprits {
  private readonly ofProcedures = new Map<string, Common>()
  private readonly nowMs: () => number

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
  }

  add(row: Row): void {
    const last = this.ofProcedures.get(row.procedure)
    const sender = last === undefined || last.sender === row.sender ? row.sender : undefined
    const burst = row.isRetry && last !== undefined
      ? last
      : { burstEndMs: this.burstEndAfter(last, row), latestMs: this.nowMs() }
    this.ofProcedures.set(row.procedure, { ...burst, sender })
  }

  /** The due time of a retry says nothing about where it has come from. */
  differFrom({ cohort, isRetry, procedure, sender }: Row): boolean {
    const common = this.ofProcedures.get(procedure)
    if (common === undefined) return false
    if (common.sender !== undefined && common.sender !== sender) return true
    return !isRetry && typeof cohort === "number" && cohort > common.burstEndMs
  }

  private burstEndAfter(last: Common | undefined, { cohort }: Row): number {
    if (typeof cohort !== "number") return Infinity
    if (last === undefined || this.nowMs() > last.latestMs + streamMs) return cohort + burstMs
    return cohort <= last.burstEndMs ? last.burstEndMs : Infinity
  }
}
