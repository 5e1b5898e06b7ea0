import { Effect } from "effect"
import type { Slip } from "../Slip.ts"
import { PbftScript } from "../support/PbftScript.ts"

export const slip: Slip = {
  mistake: "A replica that accepts the same batch in a new view forgets that it had prepared it.",
  hint: { protocol: "pbft" },
  edits: [{
    file: "src/protocols/pbft/ordering.ts",
    from: "prepared: isSame ? earlier.prepared : null",
    to: "prepared: null",
  }],
  witness: Effect.sync(() => {
    const run = new PbftScript()
    run.write("a", "x", "abcd", "Commit to bcd")
    run.changeView("bcd", "Prepare")
    run.changeView("bcd")
    run.write("c", "y", "bcd")
    return run.harm()
  }),
}
