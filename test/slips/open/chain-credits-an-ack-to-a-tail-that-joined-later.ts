import { Effect } from "effect"
import { typed } from "../../../src/variants/chain.ts"
import type { Slip } from "../Slip.ts"
import { LogScript } from "../support/LogScript.ts"

export const slip: Slip = {
  mistake: "The head counts an acknowledgement for its present chain, not for the one that the entry went through.",
  hint: { protocol: "chain" },
  edits: [{
    file: "src/variants/chain.ts",
    from: "for (const node of chain)",
    to: "for (const { node } of state.links)",
  }],
  witness: Effect.sync(() => {
    const run = new LogScript("abcde", typed.makeReplica)
    run.elect("a", "abcde", "Append to cde")
    run.propose("a", "x")
    run.deliver("ab", "Ack")
    const ack = run.delay("Ack")
    run.fire("a", "Heartbeat")
    run.exchange("ac")
    run.arrive(ack)
    run.elect("c", "cde")
    run.write("c", "y", "cde")
    return run.harm()
  }),
}
