import { Effect } from "effect"
import { Left, Prepare, ViewChange } from "../../../src/protocols/pbft/messages.ts"
import { signed } from "../../protocols/pbft/Replicas.ts"
import type { Slip } from "../Slip.ts"
import { PbftScript } from "../support/PbftScript.ts"

export const slip: Slip = {
  mistake: "A prepared certificate may have 2f signatures, as if the pre-prepare came on top.",
  hint: { protocol: "pbft" },
  edits: [{
    file: "src/protocols/pbft/Action.ts",
    from: "context: Context): boolean =>\n  votes.length >=",
    to: "context: Context, implied = 0): boolean =>\n  votes.length + implied >=",
  }, {
    file: "src/protocols/pbft/Action.ts",
    from: "isQuorum(votes, context) &&",
    to: 'isQuorum(votes, context, votes[0]?.statement._tag === "Accepted" ? 1 : 0) &&',
  }],
  witness: Effect.sync(() => {
    const run = new PbftScript()
    run.write("a", "y", "ad")
    run.push("a", "bc", "x", 0)
    run.exchange("bc", "Commit to b")
    // The liar passes off its own vote for "y" and that of d as a certificate.
    const prepared = run.said("d", Prepare).map(({ vote }) => [signed("a", vote.statement), vote] as const)
    run.lie("a", "b", ViewChange({ change: signed("a", Left({ view: 1, stable: null, prepared })) }))
    run.changeView("abd")
    run.fire("b", "Heartbeat")
    run.exchange("abd")
    return run.harm("bcd")
  }),
}
