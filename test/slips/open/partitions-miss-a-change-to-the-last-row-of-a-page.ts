import { Effect } from "effect"
import { keysIn } from "../../partitions/fixture.ts"
import type { Slip } from "../Slip.ts"
import { SplitScript } from "../support/SplitScript.ts"

export const slip: Slip = {
  mistake: "A copy takes the last row that it has sent for one that is still ahead.",
  hint: { service: "partitions" },
  edits: [{
    file: "src/partitions/machine/Transfer.ts",
    from: "compare(key, this.last) <= 0",
    to: "compare(key, this.last) < 0",
  }],
  witness: Effect.sync(() => {
    const run = new SplitScript()
    const keys = keysIn(128, 192, 1030)
    const depositAll = () => keys.forEach((key) => run.source.call("Add", key, { amount: 1 }))
    depositAll()
    run.sendPage()
    depositAll()
    run.freezeAndCatchUp()
    run.cut()
    const short = keys.find((key) => run.target.call("Balance", key) !== 2)
    return short && `the account ${short} has lost a deposit`
  }),
}
