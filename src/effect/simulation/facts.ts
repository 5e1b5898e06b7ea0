/**
 * Facts that every observer must see alike, such as the result of an execution.
 *
 * @module
 */
import type { Stage } from "../../testing/campaign/mod.ts"

/** Returns a function that notes a fact, and reports a violation if it was different before. */
export const factsOf = ({ violated }: Stage): (fact: string, value: string) => void => {
  const known = new Map<string, string>()
  return (fact, value) => {
    const first = known.get(fact) ?? value
    known.set(fact, first)
    if (first !== value) violated(`${fact} was ${first}, and is now ${value}`)
  }
}
