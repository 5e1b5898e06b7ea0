/**
 * Paces the steps in which a store follows a table. Calls wait for each step, so a step ends when its time is up. But while the
 * store is behind, each change costs more, and no snapshot shortens the log. So it must catch up even on a node with no time to spare.
 *
 * @module
 */
import { knobs } from "../../../internal/knobs.ts"

/** A store that is behind must take this many changes for each that arrives. */
const pace = 1.5

/**
 * How many full steps all tables together may owe before a step ignores its limit of time, and its limit of length. The rows that
 * they owe stay in the heap, and a short write set can change many long rows.
 */
const maxOwedSteps = { time: 2, length: 16 }

/** How many changes a step must take. */
export interface Quota {
  /** Even if its time is up. */
  readonly despiteTime: number
  /** Even if it has reached its full length. */
  readonly despiteLength: number
}

/** The progress of one table. */
export class Pacing {
  /** Whether its table is still on its way from the heap. */
  isMoving: boolean
  /** How many changes wait for the store. */
  private backlog: number
  /** By how many changes it is behind its pace. */
  private debt = 0
  /** How many changes fill a step, going by the length of the latest rows. */
  private perStep: number = knobs.changesPerStep

  /** A table that moves in from the heap begins with so many rows, which are no debt. */
  constructor(rows: number) {
    this.backlog = rows
    this.isMoving = rows > 0
  }

  /** Whether it is behind its pace. Otherwise only the rest of a move may be left, and that is in no hurry. */
  get isLate(): boolean {
    return this.debt > 0
  }

  /** Begins a step. `count` changes are waiting, and `tables` tables share the store. */
  quotaOf(count: number, tables: number = 1): Quota {
    this.debt += pace * Math.max(0, count - this.backlog)
    this.backlog = count
    return {
      // Every step takes at least one row, to learn how long the rows are.
      despiteTime: Math.max(1, this.debtBeyond(maxOwedSteps.time / tables)),
      despiteLength: this.debtBeyond(maxOwedSteps.length / tables),
    }
  }

  /** Ends a step that has taken so many changes, with rows of this length together. */
  took(count: number, length: number, wereAll: boolean): void {
    if (wereAll) this.isMoving = false
    this.backlog = wereAll ? 0 : this.backlog - count
    this.debt = wereAll ? 0 : Math.max(0, this.debt - count)
    if (count > 0) this.perStep = Math.min(knobs.changesPerStep, count * knobs.lengthPerStep / length)
  }

  private debtBeyond(steps: number): number {
    return Math.min(this.debt - steps * this.perStep, pace * knobs.changesPerStep)
  }
}
