/**
 * Searches for a violation from a state that a walk has reached.
 *
 * @module
 */
import type { Counterexample } from "./Counterexample.ts"
import { counterexamplesOf } from "./exploration.ts"
import type { Property } from "./Property.ts"
import { type Limits, Search } from "./Search.ts"
import type { Walker } from "./Walker.ts"

/** The result of a search. */
export interface Searched {
  /** A behaviour that breaks a property. Its start is the state in which the search began. */
  readonly counterexample: Counterexample | undefined
  readonly states: number
  /** The `sometimes` properties that held in none of those states. */
  readonly unreached: ReadonlyArray<string>
  /** Whether it has seen every state that can be reached, within the constraint. */
  readonly isExhausted: boolean
  /** Whether the constraint has cut off some behaviours. */
  readonly isCut: boolean
  /** The reasons to doubt the liveness properties that it found to hold. */
  readonly doubts: ReadonlyArray<string>
}

/** How many states to explore between two pauses. Few, because the first states run most of the handlers. */
const chunk = 64

/** Checks these properties from the state with this row on, and pauses often. Throws `InvalidModel`. */
export function* searchFrom<H>(
  walker: Walker<H>,
  row: Int32Array,
  properties: ReadonlyArray<Property<H>>,
  limits: Limits,
): Generator<unknown, Searched> {
  const model = { ...walker.model, properties, untilReached: false }
  const search = new Search(walker.tables, model, limits, row)
  while (!search.isDone) yield search.advance(chunk)
  const [counterexample] = yield* counterexamplesOf(search, model, limits)
  return {
    counterexample,
    states: search.states.count,
    unreached: [...search.unreached],
    isExhausted: search.bound === undefined,
    isCut: search.beyond > 0,
    doubts: search.doubts,
  }
}
