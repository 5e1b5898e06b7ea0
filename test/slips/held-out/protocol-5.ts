import { Effect } from "effect"
import { BeginCommit, Decided, Vote } from "../../../src/protocols/commit/messages.ts"
import { makeAcceptor, makeLeader, makeParticipant } from "../../../src/protocols/paxos-commit/roles.ts"
import type { Slip } from "../Slip.ts"
import { id, Script } from "../support/Script.ts"

export const slip: Slip = {
  mistake:
    "An acceptor takes the votes of ballot 0 until it has accepted a later ballot, not until it has promised one.",
  hint: { protocol: "paxos-commit" },
  edits: [{
    file: "src/protocols/paxos-commit/roles.ts",
    from: "state.promised.round > 0",
    to: "state.accepted.ballot.round > 0",
  }],
  witness: Effect.sync(() => {
    const [group, timeout] = [Array.from("abc", id), 1000]
    const run = new Script("abcde", [makeParticipant(group, timeout), makeAcceptor(group), makeLeader(group, timeout)])
    run.ask("d", BeginCommit({ parts: Array.from("de", (node) => ({ node: id(node), work: null })) }))
    for (const node of "de") {
      run.ask(node, Vote({ vote: "yes" }))
      run.deliver("ade")
    }
    const votes = run.delay("Voted to b")
    run.fire("e", "InDoubt")
    run.exchange("e")
    run.fire("e", "InDoubt")
    run.deliver("bce", "Phase2a")
    run.arrive(votes)
    run.deliver("abd")
    run.exchange("bce")
    return run.disagreement(Decided, ({ outcome }) => outcome)
  }),
}
