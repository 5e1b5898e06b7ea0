import { Effect } from "effect"
import type { Slip } from "../Slip.ts"
import { PbftScript } from "../support/PbftScript.ts"

export const slip: Slip = {
  mistake: "A view change has the certificates of the open slots only, not of all since the stable checkpoint.",
  hint: { protocol: "pbft" },
  edits: [{
    file: "src/protocols/pbft/viewChange.ts",
    from: "brings = ({ votes }",
    to: "brings = ({ chosen, votes }",
  }, {
    file: "src/protocols/pbft/viewChange.ts",
    from: "Array.from(votes)",
    to: "Array.from(Log.dropBefore(votes, chosen))",
  }],
  witness: Effect.sync(() => {
    const run = new PbftScript()
    run.write("a", "x", "acd", "Commit to cd")
    // The liar denies all that it has prepared.
    run.restart("d", {})
    run.changeView("abd")
    run.fire("c", "Heartbeat")
    run.exchange("bc")
    run.write("b", "y", "bcd")
    return run.harm("abc")
  }),
}
