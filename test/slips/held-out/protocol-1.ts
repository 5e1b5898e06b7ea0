import { Effect } from "effect"
import { BeginCommit, Decided, Vote } from "../../../src/protocols/commit/messages.ts"
import { makeCoordinator, makeParticipant } from "../../../src/protocols/two-phase-commit/roles.ts"
import type { Slip } from "../Slip.ts"
import { id, Script } from "../support/Script.ts"

export const slip: Slip = {
  mistake: "The coordinator does not record an abort after a timeout, since no record means abort.",
  hint: { protocol: "two-phase-commit" },
  edits: [{
    file: "src/protocols/two-phase-commit/roles.ts",
    from: 'abort({ ...state, decision: "abort" }, state.mode',
    to: "abort(state, state.mode",
  }],
  witness: Effect.sync(() => {
    const run = new Script("abc", [makeParticipant(id("c"), "1 second"), makeCoordinator("1 second")])
    run.ask("a", BeginCommit({ parts: Array.from("ab", (node) => ({ node: id(node), work: null })) }))
    run.ask("a", Vote({ vote: "yes" }))
    run.exchange("abc")
    run.ask("b", Vote({ vote: "yes" }))
    const yes = run.delay("Prepared")
    run.fire("c", "NoAnswer")
    run.exchange("bc")
    run.restart("c")
    run.fire("a", "InDoubt")
    run.deliver("ac")
    run.arrive(yes)
    run.exchange("abc")
    return run.disagreement(Decided, ({ outcome }) => outcome)
  }),
}
