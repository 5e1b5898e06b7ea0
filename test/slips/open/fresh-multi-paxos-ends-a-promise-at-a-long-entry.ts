import { Effect } from "effect"
import { makeReplica } from "../../../src/protocols/multipaxos/Replica.ts"
import type { Slip } from "../Slip.ts"
import { LogScript } from "../support/LogScript.ts"

export const slip: Slip = {
  mistake: "A promise announces more entries only if it is full by their number, not by their length.",
  hint: { protocol: "multi-paxos" },
  edits: [{
    file: "src/protocols/multipaxos/acceptor.ts",
    from: "hasMore: first + entries.length < Log.endIndex(log)",
    to: "hasMore: entries.length === options.maxTransfer",
  }],
  witness: Effect.sync(() => {
    const run = new LogScript("abc", makeReplica, { maxMessageLength: 100 })
    run.elect("a", "abc")
    run.propose("a", "x".repeat(40))
    run.write("a", "y".repeat(40), "ab", "Commit", "Heartbeat")
    run.elect("c", "bc")
    run.write("c", "z", "bc")
    return run.harm()
  }),
}
