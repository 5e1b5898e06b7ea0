import { Effect } from "effect"
import { NewView } from "../../../src/protocols/pbft/messages.ts"
import { signed } from "../../protocols/pbft/Replicas.ts"
import type { Slip } from "../Slip.ts"
import { PbftScript } from "../support/PbftScript.ts"

export const slip: Slip = {
  mistake: "A new view may rest on the view changes for an earlier one.",
  hint: { protocol: "pbft" },
  edits: [{
    file: "src/protocols/pbft/viewChange.ts",
    from: "statement.view === view)",
    to: "statement.view <= view)",
  }],
  witness: Effect.sync(() => {
    const run = new PbftScript()
    run.changeView("abcd")
    run.write("b", "x", "abcd", "Commit to cd")
    // The liar is also the primary of view 5.
    for (const { changes, plan } of run.said("b", NewView).slice(0, 1)) {
      run.lie("b", "cd", NewView({ changes, plan: signed("b", { ...plan.statement, view: 5 }) }))
    }
    run.push("b", "cd", "y", 5)
    run.exchange("cd")
    return run.harm("acd")
  }),
}
