import { Effect } from "effect"
import { Slot } from "../../../src/model/Slot.ts"
import { Compact } from "../../../src/protocols/log/messages.ts"
import { makeReplica } from "../../../src/protocols/raft/layer.ts"
import type { Slip } from "../Slip.ts"
import { LogScript } from "../support/LogScript.ts"

export const slip: Slip = {
  mistake: "A snapshot records the term in which it was made, not that of its last entry.",
  hint: { protocol: "raft" },
  edits: [{
    file: "src/protocols/log/snapshots.ts",
    from: "{ round: last.ballot.round }",
    to: "{ round: rules.ballotOf(state, { from, self, members: [] }).round }",
  }],
  witness: Effect.sync(() => {
    const run = new LogScript("abc", makeReplica, { keep: 0 })
    run.elect("a", "abc")
    run.write("a", "x", "ab")
    run.write("a", "y", "ab", "Heartbeat")
    run.restart("a")
    run.elect("a", "ab", "Heartbeat")
    run.ask("a", Compact({ end: Slot.make(1), parts: ["x"] }))
    // c gets the snapshot, but not the entry behind it.
    run.fire("a", "Heartbeat")
    run.exchange("ac", "Append")
    run.elect("c", "bc")
    run.write("c", "z", "bc")
    return run.harm()
  }),
}
