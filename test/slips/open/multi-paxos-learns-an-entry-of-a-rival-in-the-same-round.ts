import { Effect } from "effect"
import { makeReplica } from "../../../src/protocols/multipaxos/Replica.ts"
import type { Slip } from "../Slip.ts"
import { LogScript } from "../support/LogScript.ts"

export const slip: Slip = {
  mistake: "A follower takes an entry for the leader's if their ballots have the same round.",
  hint: { protocol: "multi-paxos" },
  edits: [{
    file: "src/protocols/multipaxos/learner.ts",
    from: "!Ballot.equals(entry.ballot, ballot)",
    to: "entry.ballot.round !== ballot.round",
  }],
  witness: Effect.sync(() => {
    const run = new LogScript("abc", makeReplica)
    run.elect("a", "ab")
    run.write("a", "x", "a")
    run.elect("c", "bc")
    run.write("c", "y", "abc", "Accept to a")
    return run.harm()
  }),
}
