/**
 * Paces a table that moves from the heap into a store, while calls add rows to it. Until the move ends, each change costs three
 * times as much, and no snapshot shortens the log. So it must end even on a node that has no time to spare.
 *
 * @module
 */
import { knobs } from "../../../internal/knobs.ts"

/** How many changes a step takes at least, and how many if it has the time. */
export interface Quota {
  readonly min: number
  readonly max: number
}

/** The quota of a table that has moved. */
export const fullQuota = (): Quota => ({ min: knobs.changesPerStep, max: knobs.changesPerStep })

/** A move must take this many changes for each that arrives. */
const pace = 1.5

/** The progress of one move. */
export class MoveIn {
  /** How many changes wait for the store. */
  private backlog: number
  /** By how many changes it is behind its pace. */
  private debt = 0

  constructor(rows: number) {
    this.backlog = rows
  }

  /** Begins a step while so many changes wait. It takes as many as have arrived, and leaves a small debt to later slices. */
  quotaOf(count: number): Quota {
    const { changesPerStep, movedPerStep } = knobs
    const arrived = Math.max(0, count - this.backlog)
    this.backlog = count
    this.debt += pace * arrived
    const overdue = Math.min(this.debt - 2 * changesPerStep, pace * changesPerStep)
    const min = Math.max(Math.min(changesPerStep, arrived), overdue)
    return { min, max: Math.min(changesPerStep, arrived + movedPerStep) }
  }

  /** Ends a step that has taken so many changes. */
  took(count: number): void {
    this.backlog -= count
    this.debt = Math.max(0, this.debt - count)
  }
}
