import { expect, it } from "vitest"
import { ConsensusHistory } from "../../../src/testing/checking/mod.ts"

const proposed = new Map([["lunch", new Set(["soup", "pasta"])], ["dinner", new Set(["pizza"])]])

/** Parses what learners learned, for example `a: lunch soup, b: dinner pizza`. */
const violations = (text: string): ReadonlyArray<string> => {
  const learned = text.split(", ").map((line) => {
    const [learner = "", instance = "", value = ""] = line.split(/:? /)
    return { learner, instance, value }
  })
  return ConsensusHistory.violations({ proposed, learned })
}

it("ConsensusHistory: finds no violation if all learners of an instance learn the same proposed value", () => {
  expect(ConsensusHistory.violations({ proposed, learned: [] })).toEqual([])
  expect(violations("a: lunch soup, b: lunch soup, a: dinner pizza, a: lunch soup")).toEqual([])
})

it("ConsensusHistory: detects learners that learn different values, and one that learns two", () => {
  const violation = (learner: string) => [`agreement: a learned soup for lunch, but ${learner} learned pasta`]
  expect(violations("a: lunch soup, b: lunch pasta")).toEqual(violation("b"))
  expect(violations("a: lunch soup, a: lunch pasta")).toEqual(violation("a"))
})

it("ConsensusHistory: detects a value that was not proposed, or only for another instance", () => {
  expect(violations("a: lunch stew")).toEqual(["validity: a learned stew, which nobody proposed for lunch"])
  expect(violations("a: lunch pizza")).toEqual(["validity: a learned pizza, which nobody proposed for lunch"])
  expect(violations("a: tea cake")).toEqual(["validity: a learned cake, which nobody proposed for tea"])
})
