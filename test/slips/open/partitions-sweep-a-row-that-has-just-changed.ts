import { Effect } from "effect"
import { first, third } from "../../partitions/fixture.ts"
import type { Slip } from "../Slip.ts"
import { SplitScript } from "../support/SplitScript.ts"

export const slip: Slip = {
  mistake: "A sweep follows changed rows as a copy does, and so removes some that stay.",
  hint: { service: "partitions" },
  edits: [{
    file: "src/partitions/machine/Transfer.ts",
    from: 'if (this.kind !== "copy") return false',
    to: 'if (this.kind !== "copy") return true',
  }],
  witness: Effect.sync(() => {
    const run = new SplitScript()
    for (const key of [first, third]) run.source.call("Add", key, { amount: 1 })
    run.freezeAndCatchUp()
    run.cut()
    const sweepPage = run.beginSweep()
    sweepPage()
    run.source.call("Add", first, { amount: 1 })
    sweepPage()
    const balance = run.source.call("Balance", first)
    return balance === 2 ? undefined : `two deposits have left a balance of ${balance}`
  }),
}
