import { Effect } from "effect"
import { Resign } from "../../../src/protocols/log/messages.ts"
import { makeReplica } from "../../../src/protocols/multipaxos/Replica.ts"
import type { Slip } from "../Slip.ts"
import { LogScript } from "../support/LogScript.ts"
import { id } from "../support/Script.ts"

export const slip: Slip = {
  mistake: "A replica obeys the handover of an earlier leader, although the lease of a later one binds it.",
  hint: { protocol: "multi-paxos" },
  edits: [{
    file: "src/protocols/log/prevote.ts",
    from: "rules.compare(ballot, state) !== 0",
    to: "rules.compare(ballot, state) > 0",
  }],
  witness: Effect.sync(() => {
    const run = new LogScript("abc", makeReplica, { lease: { durationMs: 200, maxClockDrift: 0.1 } })
    run.fire("abc", "Lease")
    run.elect("a", "abc")
    run.ask("a", Resign({ to: id("c") }))
    const handover = run.delay("Handover to c")
    run.exchange("ab")
    run.elect("b", "abc")
    run.read("b", 1000)
    run.exchange("bc")
    run.arrive(handover)
    run.write("c", "x", "ac")
    run.read("b", 1020)
    return run.harm()
  }),
}
