import { Effect } from "effect"
import { raft } from "../../../src/protocols/raft/layer.ts"
import { makeReplica } from "../../../src/protocols/reconfiguration/Replica.ts"
import * as Seal from "../../../src/protocols/reconfiguration/seal.ts"
import { first, viewOf } from "../../protocols/reconfiguration/Nodes.ts"
import type { Slip } from "../Slip.ts"
import { LogScript } from "../support/LogScript.ts"

export const slip: Slip = {
  mistake: "A node that comes from view 1 votes at once in a later view, though an empty disk starts in view 1 too.",
  hint: { protocol: "views" },
  edits: [{
    file: "src/protocols/reconfiguration/succession.ts",
    from: "const whole = (View.find(",
    to: "const whole = old.current === null || (View.find(",
  }],
  witness: Effect.sync(() => {
    const run = new LogScript("abc", (options) => makeReplica({ protocols: [raft], first, address: "" }, options))
    run.elect("a", "abc")
    run.write("a", Seal.make(viewOf(2, 0, "abc")), "abc")
    run.write("a", "x", "ab")
    run.restart("b", { whole: false })
    run.exchange("bc")
    run.elect("c", "bc")
    run.write("c", "y", "bc")
    return run.harm()
  }),
}
