/**
 * Paces the steps in which a store follows a table. Calls wait for each step, so it ends with its slice of time. But until the store
 * has caught up, each change costs more, and no snapshot shortens the log. So it must catch up even on a node that has no time to spare.
 *
 * @module
 */
import { knobs } from "../../../internal/knobs.ts"

/** A store that is behind must take this many changes for each that arrives. */
const pace = 1.5

/** All tables together may leave this many full steps to later slices. Their rows stay in the heap meanwhile. */
const owedSteps = 2

/** A step ends at its length, unless they owe more than this many. A write set may change far more than its own length. */
const maxOwedSteps = 16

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

  /** Begins a step while so many changes wait, in a store with so many tables. Returns how many it must take, even without time. */
  overdueOf(count: number, tables: number = 1): number {
    this.debt += pace * Math.max(0, count - this.backlog)
    this.backlog = count
    // One row shows how long they are.
    return Math.max(1, this.beyond(owedSteps / tables))
  }

  /** How many changes the step that has begun must take, however long their rows are. */
  excessOf(tables: number = 1): number {
    return this.beyond(maxOwedSteps / tables)
  }

  /** Ends a step that has taken so many changes, with rows of this length together. */
  took(count: number, length: number, wereAll: boolean): void {
    if (wereAll) this.isMoving = false
    this.backlog = wereAll ? 0 : this.backlog - count
    this.debt = wereAll ? 0 : Math.max(0, this.debt - count)
    if (count > 0) this.perStep = Math.min(knobs.changesPerStep, count * knobs.lengthPerStep / length)
  }

  private beyond(steps: number): number {
    return Math.min(this.debt - steps * this.perStep, pace * knobs.changesPerStep)
  }
}
