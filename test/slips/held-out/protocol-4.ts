import { Effect } from "effect"
import { makeReplica } from "../../../src/protocols/multipaxos/Replica.ts"
import type { Slip } from "../Slip.ts"
import { LogScript } from "../support/LogScript.ts"

export const slip: Slip = {
  mistake: "A member that has lost its disk takes the promise of the last answer, not the highest.",
  hint: { protocol: "multi-paxos" },
  edits: [{
    file: "src/protocols/multipaxos/rejoin.ts",
    from: "promised: Ballot.max(state.mode.promised, promised)",
    to: "promised: Ballot.max(state.promised, promised)",
  }],
  witness: Effect.sync(() => {
    const run = new LogScript("abc", makeReplica)
    run.elect("a", "abc")
    run.elect("c", "bc")
    run.restart("b", { whole: false })
    run.deliver("bc")
    run.exchange("ab")
    run.write("a", "x", "ab", "Heartbeat")
    run.write("c", "y", "bc")
    return run.harm()
  }),
}
