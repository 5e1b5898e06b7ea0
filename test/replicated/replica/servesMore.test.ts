/** Which member a leader hands over to. All programs have Shop, and only some have Audit and Alert. */
import { expect, it } from "@effect/vitest"
import { servesMore } from "../../../src/replicated/replica/peers/Compatibility.ts"

const isShared = (service: string) => service === "Shop"
const lists = [[], ["Audit"], ["Audit", "Alert"], ["Shop"], ["Shop", "Audit"]]

it("the lead goes only up the ranks, in which a service of all programs counts first", () => {
  for (const [rank, unserved] of lists.entries()) {
    const leaders = lists.filter((own) => servesMore({ unserved, weighsServices: true }, own, isShared))
    expect(leaders).toEqual(lists.slice(rank + 1))
  }
})

it("a node of an older release gets the lead only if it would not hand it back", () => {
  expect(servesMore({ unserved: ["Audit"] }, ["Shop"], isShared)).toBe(true)
  expect(servesMore({ unserved: ["Audit", "Alert"] }, ["Shop"], isShared)).toBe(false)
})

it("a node that does not know yet what it can serve does not get the lead", () => {
  expect(servesMore({ weighsServices: true }, ["Shop"], isShared)).toBe(false)
})
