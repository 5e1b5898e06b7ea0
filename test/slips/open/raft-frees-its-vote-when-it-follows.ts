import { Effect } from "effect"
import { makeReplica } from "../../../src/protocols/raft/layer.ts"
import type { Slip } from "../Slip.ts"
import { LogScript } from "../support/LogScript.ts"

export const slip: Slip = {
  mistake: "A replica clears its vote whenever it becomes a follower, also within a term.",
  hint: { protocol: "raft" },
  edits: [{
    file: "src/protocols/raft/election.ts",
    from: "ballot.round === state.term ? state.votedFor : null",
    to: "null",
  }],
  witness: Effect.sync(() => {
    const run = new LogScript("abc", makeReplica)
    run.fire("c", "Election")
    run.deliver("bc", "RequestVote")
    const request = run.delay("RequestVote to b")
    run.elect("a", "ab")
    run.arrive(request)
    run.exchange("bc", "Heartbeat")
    run.write("a", "x", "ab")
    run.write("c", "y", "c")
    run.fire("b", "Election")
    run.write("c", "z", "bc")
    return run.harm()
  }),
}
