import { Effect } from "effect"
import { majority } from "../../../src/model/Quorum.ts"
import { defaultTimeouts } from "../../../src/protocols/Timeouts.ts"
import { Acceptor, Decided, makeLearner, makeProposer, Propose, quorumsOf } from "../../../src/variants/fastPaxos.ts"
import type { Slip } from "../Slip.ts"
import { Script } from "../support/Script.ts"

export const slip: Slip = {
  mistake: "An acceptor without a vote takes an offer, although it has promised a classic round.",
  hint: { protocol: "fast-paxos" },
  edits: [{
    file: "src/variants/fastPaxos.ts",
    from: "if (!isFast(state.promised)) return state",
    to: "",
  }],
  witness: Effect.sync(() => {
    const quorums = quorumsOf(5, majority(5))
    const run = new Script("abcde", [
      makeProposer(quorums, defaultTimeouts),
      Acceptor,
      makeLearner(quorums, "1 second"),
    ])
    run.ask("e", Propose({ value: "y" }))
    run.exchange("e")
    run.fire("e", "Retry")
    run.deliver("cde", "Accept")
    run.ask("a", Propose({ value: "x" }))
    run.deliver("abcd")
    run.exchange("cde")
    return run.disagreement(Decided, ({ value }) => value)
  }),
}
