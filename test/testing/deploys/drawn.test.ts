/** Drawn services and histories, against their plain twin. `synod simulate --service deploys` plays many more. */
import { expect, it, onTestFinished, vi } from "vitest"
import { Placement } from "../../../src/replicated/machine/codec/Placement.ts"
import { draw } from "../../../src/testing/deploys/drawn/draw.ts"
import { check } from "../../../src/testing/deploys/drawn/Run.ts"
import { report } from "../../../src/testing/deploys/drawn/shrink.ts"
import { blocks } from "../../support/seeds.ts"

it.each(blocks(1, 8).flat())("a drawn service answers as its twin does (seed %i)", (seed) => {
  const history = draw(seed, false)
  const failure = check(history)
  expect(failure && report(history, failure)).toBeUndefined()
})

it("the twin notices a migration that leaves the old keys of few rows in an index", () => {
  const bug = vi.spyOn(Placement.prototype, "unaffectedBy").mockImplementation((_, { built }) => Object.keys(built))
  onTestFinished(() => bug.mockRestore())
  expect(check(draw(13, false))?.rule).toBe("a read finds other rows")
})
