/**
 * Decides which operation may come next in an order.
 *
 * @module
 */
import { type History, type Operation, operations } from "../History.ts"

/** An operation that may take effect after the place `begin` and before the place `end`. */
export interface Span<I, O> {
  readonly operation: Operation<I, O>
  readonly begin: number
  readonly end: number
}

/** The operations that may have had an effect, in the order of their invocations. */
export const spansOf = <I, O>(history: History<I, O>): ReadonlyArray<Span<I, O>> =>
  operations(history)
    .filter(({ outcome }) => outcome._tag !== "Failed")
    .map((operation) => ({ operation, begin: operation.id, end: operation.end }))

/** Stands for no operation. */
export const none = -1

/**
 * The operations placed so far, and those that may be placed next. An operation is identified by its index among the
 * spans. An operation without an end need not be placed.
 */
export interface Precedence {
  /** The first operation after `after`, in a fixed order, that may be placed next; `none` if there are no more. */
  readonly candidate: (after: number) => number
  readonly place: (operation: number) => void
  /** Takes back the operation that was placed last. */
  readonly unplace: (operation: number) => void
  /** Whether every operation that has an end is placed. */
  readonly isComplete: boolean
  /** How far the current order explains the history. Valid only after `candidate` has returned `none`. */
  readonly reached: number
  /** Operations that have an end and should come next by their times, but are not placed. Valid when `reached` is. */
  readonly unplaced: ReadonlyArray<number>
  /** The largest number of integers that `write` may write. */
  readonly width: number
  /** Writes integers, from index `at` on, that identify the set of placed operations. Returns the index after them. */
  readonly write: (into: Int32Array, at: number) => number
}
