import { Effect } from "effect"
import { raft } from "../../../src/protocols/raft/layer.ts"
import { makeReplica } from "../../../src/protocols/reconfiguration/Replica.ts"
import * as Seal from "../../../src/protocols/reconfiguration/seal.ts"
import { first, viewOf } from "../../protocols/reconfiguration/Nodes.ts"
import type { Slip } from "../Slip.ts"
import { LogScript } from "../support/LogScript.ts"

export const slip: Slip = {
  mistake: "A leader that decides a seal and the next slot in one step acknowledges that void slot too.",
  hint: { protocol: "views" },
  edits: [{
    file: "src/protocols/reconfiguration/succession.ts",
    from: "message.slot < end",
    to: "message.slot <= end",
  }],
  witness: Effect.sync(() => {
    const run = new LogScript("abc", (options) => makeReplica({ protocols: [raft], first, address: "" }, options))
    run.elect("a", "abc")
    run.write("a", Seal.make(viewOf(2, 0, "bc")), "abc", "Appended")
    run.write("a", "x", "abc")
    run.write("b", "y", "bc")
    return run.harm()
  }),
}
