import { Effect } from "effect"
import { makeReplica } from "../../../src/protocols/viewstamped/layer.ts"
import type { Slip } from "../Slip.ts"
import { LogScript } from "../support/LogScript.ts"

export const slip: Slip = {
  mistake: "A new primary fetches the latest log from the end of its own, and so keeps its stale entries.",
  hint: { protocol: "viewstamped" },
  edits: [{
    file: "src/protocols/viewstamped/viewChange.ts",
    from: "first: matchedEnd(state)",
    to: "first: own.extent.end",
  }, {
    file: "src/protocols/viewstamped/viewChange.ts",
    from: "first !== matchedEnd(state)",
    to: "first !== Log.endIndex(state.log)",
  }],
  witness: Effect.sync(() => {
    const run = new LogScript("abc", makeReplica)
    run.elect("b", "abc")
    run.write("b", "x", "b")
    run.elect("c", "ac")
    run.write("c", "y", "ac")
    run.write("c", "z", "ac")
    run.restart("b")
    run.elect("a", "ab", "DoViewChange")
    // The view of a does not begin, so it is the turn of b.
    run.fire("a", "Election")
    run.exchange("ab", "Append")
    run.fire("b", "Heartbeat")
    run.exchange("ab")
    run.write("b", "w", "ab")
    return run.harm()
  }),
}
