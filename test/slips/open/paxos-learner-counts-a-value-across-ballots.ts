import { Effect } from "effect"
import { majority } from "../../../src/model/Quorum.ts"
import { defaultTimeouts } from "../../../src/protocols/Timeouts.ts"
import { Decided, Propose } from "../../../src/protocols/paxos/messages.ts"
import { Acceptor, makeLearner, makeProposer } from "../../../src/protocols/paxos/roles.ts"
import type { Slip } from "../Slip.ts"
import { Script } from "../support/Script.ts"

export const slip: Slip = {
  mistake: "A learner counts the acceptors that have the same value, whatever their ballots.",
  hint: { protocol: "paxos" },
  edits: [{
    file: "src/protocols/paxos/roles.ts",
    from: "([, { ballot }]) => Ballot.equals(ballot, proposal.ballot)",
    to: "([, { value }]) => JSON.stringify(value) === JSON.stringify(proposal.value)",
  }],
  witness: Effect.sync(() => {
    const quorums = majority(3)
    const run = new Script("abc", [makeProposer(quorums, defaultTimeouts), Acceptor, makeLearner(quorums, "1 second")])
    for (const [node, value, among] of [["a", "x", "ac"], ["b", "y", "bc"], ["c", "z", "ac"]] as const) {
      run.ask(node, Propose({ value }))
      run.exchange(among, "Accept")
    }
    run.fire("b", "Retry")
    run.exchange("ab")
    return run.disagreement(Decided, ({ value }) => value)
  }),
}
