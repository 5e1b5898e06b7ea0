import { Effect } from "effect"
import { third } from "../../partitions/fixture.ts"
import type { Slip } from "../Slip.ts"
import { SplitScript } from "../support/SplitScript.ts"

export const slip: Slip = {
  mistake: "A cut checks its epoch, but not whether the freeze has run out.",
  hint: { service: "partitions" },
  edits: [{
    file: "src/partitions/service.ts",
    from: 'if (phase !== "frozen") return',
    to: 'if (phase === "sweeping") return',
  }],
  witness: Effect.sync(() => {
    const run = new SplitScript()
    run.freezeAndCatchUp()
    run.source.bench.nowMs += 1000
    run.source.call("Add", third, { amount: 1 })
    const owner = run.cut() ? run.target : run.source
    return owner.call("Balance", third) === 1 ? undefined : "an acknowledged deposit is lost"
  }),
}
