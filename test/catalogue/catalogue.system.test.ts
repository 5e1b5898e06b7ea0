import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { counted } from "../../src/internal/counted.ts"
import { units } from "./Bug.ts"
import { catalogue } from "./catalogue.ts"

describe("A planted bug is found, and the program without it has no violation:", () => {
  for (const { budget, foundBy, hunt, name, source, witness } of catalogue) {
    if (witness !== undefined) {
      it.live(`${name} (${source}), by its witness`, () => Effect.map(witness(0), (wrong) => expect(wrong).toEqual([])))
      continue
    }
    it.live(
      `${name} (${source}), by the ${foundBy} within ${counted(budget, units[foundBy])}`,
      () =>
        Effect.gen(function* () {
          const found = yield* hunt
          if (found === undefined) return expect.fail("it escapes")
          expect(found.after).toBeLessThanOrEqual(budget)
          expect(yield* found.control, found.said).toEqual([])
        }),
    )
  }
})

describe("The catalogue of planted bugs", () => {
  it("gives each bug a name of its own", () => {
    const names = catalogue.map(({ name }) => name)
    expect(names).toEqual([...new Set(names)])
  })

  it("leaves no hunt by seed to the gate", () => {
    expect(catalogue.filter(({ foundBy, witness }) => foundBy === "campaign" && witness === undefined)).toEqual([])
  })
})
