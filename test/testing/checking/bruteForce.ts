/** Finds out whether an order exists by trying all of them. It is slow, but too simple to be wrong. */
import type { History, Model } from "../../../src/testing/checking/mod.ts"

/** Whether one operation must take effect before the other. */
export type Before = (
  one: History.Operation<unknown, unknown>,
  other: History.Operation<unknown, unknown>,
) => boolean

/** By their times. */
export const inRealTime: Before = (one, other) => one.end < other.id

/** By the order of each process. An operation without an end does not delay later ones. */
export const inProgram: Before = (one, other) => one.process === other.process && one.end < other.id

/** By their times, as if reads had been invoked this much earlier. */
export const stale = (byMs: number, isRead: (input: never) => boolean): Before => (one, other) =>
  isRead(other.input as never) ? one.endMs < other.invokedMs - byMs : one.end < other.id

/** Whether the model allows some order of all operations that ended, and of any of the others. */
export const hasOrder = <S, I, O>(
  { initial, step }: Model<S, I, O>,
  operations: ReadonlyArray<History.Operation<I, O>>,
  before: Before,
): boolean => {
  const tried = operations.filter(({ outcome }) => outcome._tag !== "Failed")
  const goOn = (state: S, placed: ReadonlyArray<History.Operation<I, O>>): boolean => {
    const left = tried.filter((operation) => !placed.includes(operation))
    if (left.every(({ end }) => end === Infinity)) {
      return placed.every((later, index) => placed.slice(0, index).every((earlier) => !before(later, earlier)))
    }
    return left.some((operation) => {
      const { input, outcome } = operation
      const nexts = step(state, input, outcome._tag === "Returned" ? outcome.output : undefined)
      return nexts.some((next) => goOn(next, [...placed, operation]))
    })
  }
  return goOn(initial, [])
}
