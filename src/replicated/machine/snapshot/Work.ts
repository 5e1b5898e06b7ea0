/**
 * Long work that can pause between its steps.
 *
 * @module
 */
import { type IsOver, untimed } from "../run/slice.ts"

/** After each step it yields what the step has cost, as the characters of JSON that take as long to write or read. */
export type Work<A> = Generator<number, A, void>

/** What a row of a table costs, roughly, where its length is not at hand. */
export const costOfRow = 512

/** Does steps until they have cost this much, their time is over, or the work is done. */
export const advance = <A>(work: Work<A>, cost: number, isOver: IsOver = untimed()): IteratorResult<number, A> => {
  let result = work.next()
  for (let left = cost; result.done !== true && (left -= result.value) > 0 && !isOver();) result = work.next()
  return result
}

/** Does all steps at once. */
export const finish = <A>(work: Work<A>): A => {
  for (;;) {
    const result = work.next()
    if (result.done === true) return result.value
  }
}
