/**
 * Limits the cost of a search. Without a limit it might not end: finding an order is NP-complete (Gibbons and Korach
 * 1997).
 *
 * @module
 */
import type { Forms } from "../../internal/options.ts"

/** The limits of one search. This folder is pure and has no clock: to limit the time, pass `isOver`. */
export interface Budget {
  /** How many steps of the model the search may take. Default: 20,000,000, about ten seconds for a small model. */
  readonly maxSteps?: number
  /** The approximate size of the search's tables, in bytes. Default: 512 MiB. */
  readonly maxBytes?: number
  /** Called now and then; the search stops once it returns true. Default: never. */
  readonly isOver?: () => boolean
}

export const budgetForms: Forms<Budget> = { maxSteps: "number", maxBytes: "number", isOver: "function" }

/** The limit that was reached. */
export type Spent = "steps" | "memory" | "time"

/** The number of steps between two calls of `isOver`; they take less than a millisecond. */
const stepsPerLook = 1024

/** Measures how much of a budget a search has used. */
export class Meter {
  steps = 0
  private readonly maxSteps: number
  private readonly maxBytes: number
  private readonly isOver: () => boolean

  constructor({ isOver = () => false, maxBytes = 512 * 2 ** 20, maxSteps = 20_000_000 }: Budget = {}) {
    this.maxSteps = maxSteps
    this.maxBytes = maxBytes
    this.isOver = isOver
  }

  /** Counts one step of a search whose tables have this size. Returns the limit that was reached, if any. */
  step(bytes: number): Spent | undefined {
    // These comparisons also stop the search if a limit is NaN.
    if (!(this.steps < this.maxSteps)) return "steps"
    if (!(bytes <= this.maxBytes)) return "memory"
    if (this.steps++ % stepsPerLook === 0 && this.isOver()) return "time"
  }
}
