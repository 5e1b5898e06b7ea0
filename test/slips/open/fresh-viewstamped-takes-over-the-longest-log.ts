import { Effect } from "effect"
import { makeReplica } from "../../../src/protocols/viewstamped/layer.ts"
import type { Slip } from "../Slip.ts"
import { LogScript } from "../support/LogScript.ts"

export const slip: Slip = {
  mistake: "A new primary compares logs by their length alone.",
  hint: { protocol: "viewstamped" },
  edits: [{
    file: "src/protocols/viewstamped/viewChange.ts",
    from: "isAtLeast(best.extent, report.extent)",
    to: "best.extent.end >= report.extent.end",
  }],
  witness: Effect.sync(() => {
    const run = new LogScript("abc", makeReplica)
    run.elect("b", "abc")
    for (const command of "xy") run.write("b", command, "b")
    run.elect("c", "ac")
    run.write("c", "z", "ac", "Commit", "Heartbeat")
    run.restart("b")
    run.elect("a", "ab")
    return run.harm()
  }),
}
