/** Seeded programs do the same on Effect's cluster engine and on ours. `BLOCKS=20` runs more of them. */
import { expect, it } from "@effect/vitest"
import { Config, Effect } from "effect"
import { blocks, range, replay } from "../../support/seeds.ts"
import { compare, explain, shrink } from "./workflow/compare.ts"
import { draw } from "./workflow/draw.ts"

const file = "test/effect/differential/workflow.system.test.ts"
const count = Effect.runSync(Config.withDefault(Config.Int("BLOCKS"), 1))

for (const seeds of blocks(count, 100)) {
  it.effect(`programs ${range(seeds)} have the same results and run the same activities`, () =>
    Effect.gen(function* () {
      const comparisons = yield* compare(seeds.map(draw), 1)
      const index = comparisons.findIndex(({ verdict }) => verdict === "differs")
      if (index >= 0) expect.fail(`${replay(file, seeds[index]!)}\n${explain(yield* shrink(comparisons[index]!))}`)
      const unjudged = comparisons.filter(({ verdict }) => verdict !== "agrees")
      expect(unjudged.length, unjudged.map(explain).join("\n\n")).toBeLessThanOrEqual(Math.ceil(seeds.length / 40))
    }))
}
