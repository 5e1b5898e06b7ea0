/** Drawn services and histories, against their plain twin. `synod simulate --service deploys` plays many more. */
import { expect, it } from "vitest"
import { draw } from "../../../src/testing/builtin/deploys/drawn/draw.ts"
import { check } from "../../../src/testing/builtin/deploys/drawn/Run.ts"
import { report } from "../../../src/testing/builtin/deploys/drawn/shrink.ts"
import { blocks } from "../../support/seeds.ts"

it.each(blocks(1, 8).flat())("a drawn service answers as its twin does (seed %i)", (seed) => {
  const history = draw(seed, false)
  const failure = check(history)
  expect(failure && report(history, failure)).toBeUndefined()
})
