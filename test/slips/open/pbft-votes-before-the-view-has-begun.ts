import { Effect } from "effect"
import type { Slip } from "../Slip.ts"
import { PbftScript } from "../support/PbftScript.ts"

export const slip: Slip = {
  mistake: "A backup takes a pre-prepare that has overtaken the announcement of its view.",
  hint: { protocol: "pbft" },
  edits: [{
    file: "src/protocols/pbft/ordering.ts",
    from: "view === state.view && isActive(state) &&",
    to: "view === state.view &&",
  }],
  witness: Effect.sync(() => {
    const run = new PbftScript()
    run.write("a", "x", "abcd", "Commit to bcd")
    run.changeView("bcd", "ViewChange")
    run.push("b", "cd", "y", 1)
    run.exchange("cd")
    return run.harm("acd")
  }),
}
