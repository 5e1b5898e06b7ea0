/**
 * Two banks on any backend, and transfers between them.
 *
 * @module
 */
import type { Effect } from "effect"

/** The accounts of each bank are numbered from 0. */
export const accounts = 10_000

/** The first balance of each account. No run can overdraw it. */
export const opening = 1_000_000_000

/** One thing in each bank. */
export interface Both<A> {
  readonly paris: A
  readonly tokyo: A
}

/** Moves money between the two accounts that have this number. A negative amount goes from Tokyo to Paris. */
export interface Transfer {
  readonly account: number
  readonly amount: number
}

/** The banks, once their accounts are open. */
export interface Banks {
  /** Returns how many attempts it took. */
  readonly transfer: (transfer: Transfer) => Effect.Effect<number, unknown>
  /** The sum of the balances in each bank. */
  readonly totals: Effect.Effect<Both<number>, unknown>
}
